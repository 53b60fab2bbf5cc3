"""Makes Python use lockcost's proxy, and trust its certificate authority.

The usual environment variables are not enough. Stripe's library brings its own list of authorities, and clients such as
aiohttp and http.client ignore HTTP_PROXY and HTTPS_PROXY.
"""

import os
import socket
import ssl
import sys

_here = os.path.dirname(os.path.abspath(__file__))
_load = ssl.SSLContext.load_verify_locations
_resolve = socket.getaddrinfo
_proxy_ports = {"80": "LOCKCOST_HTTP_PORT", "443": "LOCKCOST_TLS_PORT"}
_direct = (None, "", "localhost", "127.0.0.1", "0.0.0.0", "::1", *os.environ.get("NO_PROXY", "").split(","))


def _load_with_ours(self, *args, **kwargs):
    _load(self, *args, **kwargs)
    _load(self, os.path.join(_here, "ca.pem"))


def _resolve_to_proxy(host, port, *args, **kwargs):
    if str(port) in _proxy_ports and host not in _direct:
        host, port = "127.0.0.1", int(os.environ[_proxy_ports[str(port)]])
    return _resolve(host, port, *args, **kwargs)


ssl.SSLContext.load_verify_locations = _load_with_ours
socket.getaddrinfo = _resolve_to_proxy

# Python imports only the first module with this name, so run the one that this file hides.
sys.path[:] = [entry for entry in sys.path if os.path.abspath(entry) != _here]
_this = sys.modules.pop(__name__)
try:
    import sitecustomize  # noqa: F401
except ImportError:
    sys.modules[__name__] = _this
