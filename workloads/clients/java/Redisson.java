import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

import io.netty.channel.Channel;
import io.netty.handler.ssl.SslHandler;
import org.redisson.api.RFencedLock;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.DefaultNettyHook;
import org.redisson.client.codec.StringCodec;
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
		Adapter.exitOnFailure();
		Map<String, String> env = System.getenv();
		String name = env.get("LOCKCOST_CLIENT_CONFIG");
		if (env.containsKey("LOCKCOST_DESCRIBE")) {
			describe(name);
			return;
		}
		Config config = config(env, name == null ? null : new RedissonFile(name));
		long lease = config.getLockWatchdogTimeout();
		Adapter.serve(new Redisson(config, Arrays.asList(options), lease), lease);
	}

	private static void describe(String name) throws Exception {
		try {
			var file = new RedissonFile(name);
			if (file.mode != null) {
				Adapter.send("mode " + file.mode.topology() + " " + file.mode.key());
			}
			file.notes().forEach(note -> Adapter.send("note " + note));
		} catch (RedissonFile.Invalid e) {
			Adapter.send("invalid " + e.getMessage());
		}
	}

	/**
	 * Returns the settings in the team's own file, or the recommended ones if that is null. The servers are always
	 * lockcost's. They decide the mode only if the file does not.
	 */
	private static Config config(Map<String, String> env, RedissonFile file) throws Exception {
		Config config = file == null ? new Config() : file.config;
		if (file == null || !file.setsLease || env.containsKey("LOCKCOST_FORCE_TTL")) {
			config.setLockWatchdogTimeout(Long.parseLong(env.get("LOCKCOST_TTL_MS")));
		}
		config.setUsername(env.get("LOCKCOST_USERNAME")).setPassword(env.get("LOCKCOST_PASSWORD"));
		String sentinels = config.isSingleConfig() ? null : env.get("LOCKCOST_SENTINEL");
		String cluster = env.get("LOCKCOST_CLUSTER");
		int database = Integer.parseInt(env.get("LOCKCOST_DB"));
		// Each branch fails if the file has another mode.
		if (file != null && file.mode != null && file.mode.topology().equals("replicated")) {
			sentinels = null;
			var nodes = new ArrayList<>(List.of(env.get("LOCKCOST_REDIS")));
			for (String replica : env.getOrDefault("LOCKCOST_REPLICAS", "").split(",")) {
				if (!replica.isEmpty()) {
					nodes.add(Adapter.natMap().getOrDefault(replica, replica));
				}
			}
			config.useReplicatedServers().setDatabase(database).setNodeAddresses(urls(String.join(",", nodes)));
		} else if (cluster != null) {
			config.useClusterServers().setNatMap(Adapter.natMap()).setNodeAddresses(urls(cluster));
		} else if (sentinels == null) {
			config.useSingleServer().setAddress(url(env.get("LOCKCOST_REDIS"))).setDatabase(database);
		} else {
			config.useSentinelServers()
				.setMasterName(env.get("LOCKCOST_MASTER_NAME")).setDatabase(database).setNatMap(Adapter.natMap())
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
		config.setSslTrustManagerFactory(Security.trust()).setSslKeyManagerFactory(Security.keys())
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
			var uri = new RedisURI(url(Adapter.natMap().getOrDefault(sentinel, sentinel)));
			for (InetAddress ip : InetAddress.getAllByName(uri.getHost())) {
				known.add(new InetSocketAddress(ip, uri.getPort()));
			}
		}
		// For null, Redisson uses what is configured.
		return server -> CompletableFuture.completedFuture(new Credentials(null, known.contains(server) ? null : Security.password()));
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
