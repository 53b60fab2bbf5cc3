import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;

import org.redisson.api.RFencedLock;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.BaseConfig;
import org.redisson.config.Config;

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
				.setAddress("redis://" + env.get("LOCKCOST_REDIS")).setDatabase(database);
		} else {
			config.use(config.isSentinelConfig(), config::useSentinelServers)
				.setMasterName(env.get("LOCKCOST_MASTER")).setDatabase(database).setNatMap(Adapter.via())
				.setSentinelUsername(env.get("LOCKCOST_SENTINEL_USERNAME")).setSentinelPassword(env.get("LOCKCOST_SENTINEL_PASSWORD"))
				.setSentinelAddresses(urls(sentinels));
		}
		return config;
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
				return kind.get().setUsername(null).setPassword(null); // those of the team's own servers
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

	private static List<String> urls(String addresses) {
		return Arrays.stream(addresses.split(",")).map(address -> "redis://" + address).toList();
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
