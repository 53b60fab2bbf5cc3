<?php
// Stripe's library for PHP uses HTTPS_PROXY, but brings its own list of authorities. That can be replaced only once the
// library can be loaded. Composer's class loader calls this function, instead of the global one, at just that moment.

namespace Composer\Autoload;

function spl_autoload_register(...$arguments)
{
    $registered = \spl_autoload_register(...$arguments);
    if (\class_exists('Stripe\Stripe')) {
        \Stripe\Stripe::setCABundlePath(__DIR__ . '/ca.pem');
    }
    return $registered;
}
