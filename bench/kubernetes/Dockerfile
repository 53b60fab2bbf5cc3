# The lockcost binary alone, for external servers. Build it with make driver-image.
# The image has no CA certificates: for TLS, mount yours and set --tls-ca.
FROM scratch
COPY lockcost /lockcost
USER 65532:65532
ENTRYPOINT ["/lockcost"]
