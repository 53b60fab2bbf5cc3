# Ruby's Net::HTTP ignores HTTPS_PROXY, and Stripe's library brings its own list of authorities. This file sends each
# call to another machine through lockcost's proxy instead, unless its host is in NO_PROXY.
module LockcostProxy
  LOCAL = /\A((.*\.)?localhost|127\.\d+\.\d+\.\d+|0\.0\.0\.0|::1)\z/

  private

  def connect
    if address !~ LOCAL && !ENV.fetch("NO_PROXY", "").split(",").include?(address)
      @proxy_from_env = false
      @proxy_address = "127.0.0.1"
      @proxy_port = Integer(ENV.fetch("HTTPS_PROXY")[/\d+\z/])
      @ca_file = File.join(__dir__, "ca.pem")
    end
    super
  end
end

# Requiring net/http here would activate it before Bundler has chosen its version, so wait until the program does.
name = Module.instance_method(:name)
TracePoint.trace(:end) do |trace|
  if name.bind(trace.self).call == "Net::HTTP"
    trace.self.prepend(LockcostProxy)
    trace.disable
  end
end
