import java.io.File;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;

import io.netty.channel.Channel;
import io.netty.handler.ssl.SslHandler;
import org.redisson.api.RFencedLock;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.DefaultNettyHook;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.BaseConfig;
import org.redisson.config.Config;
import org.redisson.config.Credentials;
import org.redisson.config.CredentialsResolver;
import org.redisson.config.SslVerificationMode;
import org.redisson.misc.RedisURI;

/** Redisson's RLock, its RFencedLock or its fair lock, with the watchdog or a fixed lease. */
final class Redisson implements Adapter.Library {
	private final RedissonClient client;
	private final boolean fenced, fair;
	private final long fixedMillis; // -1: the watchdog renews the lock

	private Redisson(Config config, List<String> options, long leaseMillis) {
		client = org.redisson.Redisson.create(config);
		fenced = options.contains("lock=fenced");
		fair = options.contains("lock=fair");
		fixedMillis = options.contains("lease=fixed") ? leaseMillis : -1;
	}

	public static void main(String[] options) throws Exception {
		Map<String, String> env = System.getenv();
		Config config;
		try {
			config = config(env);
		} catch (RuntimeException e) { // a stack trace would not help with a mistake in the file
			Throwable cause = e;
			while (cause.getCause() != null) {
				cause = cause.getCause();
			}
			// The indented lines quote the file, which may have a password.
			String message = String.valueOf(cause.getMessage()).replaceAll("(?m)^    .*$", "");
			System.err.println(env.get("LOCKCOST_CONFIG") + ": " + message.replaceAll("\\s+", " "));
			System.exit(1);
			return;
		}
		long lease = config.getLockWatchdogTimeout();
		Adapter.serve(new Redisson(config, Arrays.asList(options), lease), lease);
	}

	/** Returns the settings in the team's own file, or the recommended ones. The servers are always lockcost's. */
	private static Config config(Map<String, String> env) throws Exception {
		String file = env.get("LOCKCOST_CONFIG");
		var config = new Settings(file == null ? new Config() : Config.fromYAML(new File(file)));
		if (file == null || env.containsKey("LOCKCOST_FORCE_TTL") || !Files.readString(Path.of(file)).contains("lockWatchdogTimeout")) {
			config.setLockWatchdogTimeout(Long.parseLong(env.get("LOCKCOST_TTL_MS")));
		}
		config.setUsername(env.get("LOCKCOST_USERNAME")).setPassword(env.get("LOCKCOST_PASSWORD"));
		String sentinels = env.get("LOCKCOST_SENTINELS");
		String cluster = env.get("LOCKCOST_CLUSTER");
		int database = Integer.parseInt(env.get("LOCKCOST_DB"));
		if (cluster != null) {
			config.use(config.isClusterConfig(), config::useClusterServers).setNatMap(Adapter.via()).setNodeAddresses(urls(cluster));
		} else if (sentinels == null) {
			config.use(config.isSingleConfig(), config::useSingleServer)
				.setAddress(url(env.get("LOCKCOST_REDIS"))).setDatabase(database);
		} else {
			config.use(config.isSentinelConfig(), config::useSentinelServers)
				.setMasterName(env.get("LOCKCOST_MASTER")).setDatabase(database).setNatMap(Adapter.via())
				.setSentinelUsername(env.get("LOCKCOST_SENTINEL_USERNAME")).setSentinelPassword(env.get("LOCKCOST_SENTINEL_PASSWORD"))
				.setSentinelAddresses(urls(sentinels));
		}
		if (Security.TLS) {
			secure(config);
		}
		if (Security.PASSWORD_FILE != null) {
			config.setCredentialsResolver(passwordFile(sentinels == null ? List.of() : List.of(sentinels.split(","))));
			if (sentinels != null) {
				config.useSentinelServers().setSentinelsDiscovery(false); // passwordFile has to know them all
			}
		}
		return config;
	}

	private static void secure(Config config) throws Exception {
		config.setSslTruststore(null).setSslKeystore(null) // those of the team's own servers
			.setSslTrustManagerFactory(Security.trust()).setSslKeyManagerFactory(Security.keys())
			.setSslVerificationMode(Security.SKIP_VERIFY ? SslVerificationMode.NONE : SslVerificationMode.STRICT);
		config.setNettyHook(new DefaultNettyHook() {
			@Override
			public void afterChannelInitialization(Channel channel) { // Redisson has no option for the server name
				var engine = channel.pipeline().get(SslHandler.class).engine();
				engine.setSSLParameters(Security.withServerName(engine.getSSLParameters()));
			}
		});
	}

	/** Reads the password for each new connection. Redisson asks for that of Sentinels too, and gives only their address. */
	private static CredentialsResolver passwordFile(List<String> sentinels) throws Exception {
		var known = new HashSet<InetSocketAddress>();
		for (String sentinel : sentinels) {
			var uri = new RedisURI(url(Adapter.via().getOrDefault(sentinel, sentinel)));
			for (InetAddress ip : InetAddress.getAllByName(uri.getHost())) {
				known.add(new InetSocketAddress(ip, uri.getPort()));
			}
		}
		// For null, Redisson uses what is configured.
		return server -> CompletableFuture.completedFuture(new Credentials(null, known.contains(server) ? null : Security.password()));
	}

	/** A Config that can change its kind of servers. */
	private static final class Settings extends Config {
		Settings(Config config) { super(config); }

		/** Returns the file's servers if they are of the right kind, or else new ones with their timeouts and retries. */
		<T extends BaseConfig<T>> T use(boolean rightKind, Supplier<T> kind) {
			BaseConfig<?> old = Stream.<BaseConfig<?>>of(getSingleServerConfig(), getSentinelServersConfig(), getClusterServersConfig(),
				getReplicatedServersConfig(), getMasterSlaveServersConfig()).filter(Objects::nonNull).findFirst().orElse(null);
			if (old == null) {
				return kind.get();
			}
			if (rightKind) {
				// Those of the team's own servers.
				return kind.get().setUsername(null).setPassword(null).setSslTruststore(null).setSslKeystore(null);
			}
			setSingleServerConfig(null);
			setSentinelServersConfig(null);
			setClusterServersConfig(null);
			setReplicatedServersConfig(null);
			setMasterSlaveServersConfig(null);
			return kind.get().setTimeout(old.getTimeout()).setConnectTimeout(old.getConnectTimeout())
				.setRetryAttempts(old.getRetryAttempts()).setRetryDelay(old.getRetryDelay()).setReconnectionDelay(old.getReconnectionDelay())
				.setPingConnectionInterval(old.getPingConnectionInterval());
		}
	}

	private static String url(String address) { return (Security.TLS ? "rediss://" : "redis://") + address; }

	private static List<String> urls(String addresses) {
		return Arrays.stream(addresses.split(",")).map(Redisson::url).toList();
	}

	@Override
	public Adapter.Held tryLock(String key, long waitMillis) throws Exception {
		RLock lock = fenced ? client.getFencedLock(key) : fair ? client.getFairLock(key) : client.getLock(key);
		long token = 0;
		if (fenced) {
			Long minted = ((RFencedLock) lock).tryLockAndGetToken(waitMillis, fixedMillis, TimeUnit.MILLISECONDS);
			if (minted == null) {
				return null;
			}
			token = minted;
		} else if (!lock.tryLock(waitMillis, fixedMillis, TimeUnit.MILLISECONDS)) {
			return null;
		}
		return new Lock(lock, token);
	}

	private record Lock(RLock lock, long token) implements Adapter.Held {
		@Override
		public boolean unlock() {
			try {
				lock.unlock();
				return true;
			} catch (IllegalMonitorStateException e) { // "not locked by current thread"
				return false;
			}
		}
	}

	@Override
	public void plain(String key) {
		client.getBucket(key, StringCodec.INSTANCE).setIfAbsent("1", Duration.ofSeconds(1));
	}

	@Override
	public void close() { client.shutdown(); }
}
