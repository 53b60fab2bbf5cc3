# This calls a host as Stripe's library for Ruby does: without a proxy, and with a list of authorities of its own.
require "net/http"

connection = Net::HTTP.new("pay.example", 443, nil)
connection.use_ssl = true
connection.cert_store = OpenSSL::X509::Store.new
print connection.get("/").body
