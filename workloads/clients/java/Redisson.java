import java.io.File;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

import org.redisson.api.RFencedLock;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;

/** Redisson's RLock, or its RFencedLock, with the watchdog or a fixed lease. */
final class Redisson implements Adapter.Library {
	private final RedissonClient client;
	private final boolean fenced;
	private final long fixedMillis; // -1: the watchdog renews the lock

	private Redisson(Config config, List<String> options, long leaseMillis) {
		client = org.redisson.Redisson.create(config);
		fenced = options.contains("lock=fenced");
		fixedMillis = options.contains("lease=fixed") ? leaseMillis : -1;
	}

	public static void main(String[] options) throws Exception {
		Map<String, String> env = System.getenv();
		Config config = config(env);
		long lease = config.getLockWatchdogTimeout();
		Adapter.serve(new Redisson(config, Arrays.asList(options), lease), lease);
	}

	/** Returns the settings in the team's own file, or the recommended ones. The servers are always lockcost's. */
	private static Config config(Map<String, String> env) throws Exception {
		String file = env.get("LOCKCOST_CONFIG");
		Config config = file == null ? new Config() : Config.fromYAML(new File(file));
		if (file == null) {
			config.setLockWatchdogTimeout(Long.parseLong(env.get("LOCKCOST_TTL_MS")));
		}
		config.setUsername(env.get("LOCKCOST_USERNAME")).setPassword(env.get("LOCKCOST_PASSWORD"));
		String sentinels = env.get("LOCKCOST_SENTINELS");
		String cluster = env.get("LOCKCOST_CLUSTER");
		int database = Integer.parseInt(env.get("LOCKCOST_DB"));
		try {
			if (cluster != null) {
				config.useClusterServers().setNatMap(Adapter.via()).setNodeAddresses(urls(cluster));
				return config;
			}
			if (sentinels == null || config.isSingleConfig()) {
				config.useSingleServer().setAddress("redis://" + env.get("LOCKCOST_REDIS")).setDatabase(database);
				return config;
			}
			config.useSentinelServers().setMasterName(env.get("LOCKCOST_MASTER")).setDatabase(database).setNatMap(Adapter.via())
				.setSentinelUsername(env.get("LOCKCOST_SENTINEL_USERNAME")).setSentinelPassword(env.get("LOCKCOST_SENTINEL_PASSWORD"))
				.setSentinelAddresses(urls(sentinels));
			return config;
		} catch (IllegalStateException e) { // the file has another kind of servers
			String part = cluster != null ? "clusterServersConfig"
				: sentinels == null ? "singleServerConfig" : "sentinelServersConfig";
			throw new IllegalArgumentException("for this run, give the settings for the servers in " + file + " as " + part, e);
		}
	}

	private static List<String> urls(String addresses) {
		return Arrays.stream(addresses.split(",")).map(address -> "redis://" + address).toList();
	}

	@Override
	public Adapter.Held tryLock(String key) throws Exception {
		RLock lock = fenced ? client.getFencedLock(key) : client.getLock(key);
		long token = 0;
		if (fenced) {
			Long minted = ((RFencedLock) lock).tryLockAndGetToken(0, fixedMillis, TimeUnit.MILLISECONDS);
			if (minted == null) {
				return null;
			}
			token = minted;
		} else if (!lock.tryLock(0, fixedMillis, TimeUnit.MILLISECONDS)) {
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
