<?php
// This calls a host as Stripe's library for PHP does, with a list of authorities of its own.

namespace Stripe {
    class Stripe
    {
        public static $caBundlePath = '/dev/null';

        public static function setCABundlePath($path)
        {
            self::$caBundlePath = $path;
        }
    }
}

namespace Composer\Autoload {
    spl_autoload_register(fn () => null);

    $curl = curl_init('https://pay.example/');
    curl_setopt($curl, CURLOPT_CAINFO, \Stripe\Stripe::$caBundlePath);
    curl_exec($curl) || print curl_error($curl);
}
