import java.time.Duration;
import java.util.ConcurrentModificationException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLParameters;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisCredentials;
import io.lettuce.core.RedisCredentialsProvider;
import io.lettuce.core.SslOptions;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.internal.HostAndPort;
import io.lettuce.core.resource.ClientResources;
import io.lettuce.core.resource.MappingSocketAddressResolver;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.connection.lettuce.RedisCredentialsProviderFactory;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.integration.redis.util.RedisLockRegistry;

/** Spring Integration's RedisLockRegistry, on Lettuce, which Spring Boot uses too. */
final class Spring implements Adapter.Library {
	private final LettuceConnectionFactory connections;
	private final StringRedisTemplate commands;
	private final RedisLockRegistry registry;
	private final String registryKey;

	private Spring(LettuceConnectionFactory connections, String registryKey, long leaseMillis) {
		this.connections = connections;
		commands = new StringRedisTemplate(connections);
		this.registryKey = registryKey;
		registry = new RedisLockRegistry(connections, registryKey, Duration.ofMillis(leaseMillis));
	}

	public static void main(String[] options) throws Exception {
		Adapter.exitOnFailure();
		Map<String, String> env = System.getenv();
		Map<String, String> natMap = Adapter.natMap();
		var addresses = MappingSocketAddressResolver.create((HostAndPort announced) -> {
			String dialed = natMap.get(announced.getHostText() + ":" + announced.getPort());
			return dialed == null ? announced : HostAndPort.parse(dialed);
		});
		var client = LettuceClientConfiguration.builder()
			.clientResources(ClientResources.builder().socketAddressResolver(addresses).build());
		secure(client, env.get("LOCKCOST_USERNAME"));
		var connections = new LettuceConnectionFactory(servers(env), client.build());
		connections.afterPropertiesSet();
		connections.start();
		connections.getConnection().ping();
		long lease = Long.parseLong(env.get("LOCKCOST_TTL_MS"));
		Adapter.serve(new Spring(connections, env.get("LOCKCOST_PREFIX").replaceAll(":$", ""), lease), lease);
	}

	private static void secure(LettuceClientConfiguration.LettuceClientConfigurationBuilder client, String username) throws Exception {
		if (Security.TLS) {
			var ssl = SslOptions.builder().jdkSslProvider().trustManager(Security.trust()).keyManager(Security.keys())
				.sslParameters(() -> Security.withServerName(new SSLParameters())).build();
			// The timeouts are Spring's default, which these options replace.
			client.clientOptions(ClientOptions.builder().timeoutOptions(TimeoutOptions.enabled()).sslOptions(ssl).build());
			var tls = client.useSsl();
			if (Security.SKIP_VERIFY) {
				tls.disablePeerVerification();
			}
		}
		if (Security.PASSWORD_FILE != null) {
			client.redisCredentialsProviderFactory(new RedisCredentialsProviderFactory() {
				@Override
				public RedisCredentialsProvider createCredentialsProvider(RedisConfiguration servers) {
					return RedisCredentialsProvider.from(() -> RedisCredentials.just(username, Security.password()));
				}
			});
		}
	}

	private static RedisConfiguration servers(Map<String, String> env) {
		String username = env.get("LOCKCOST_USERNAME"), password = env.get("LOCKCOST_PASSWORD");
		int database = Integer.parseInt(env.get("LOCKCOST_DB"));
		String sentinels = env.get("LOCKCOST_SENTINEL");
		if (sentinels == null) {
			HostAndPort primary = HostAndPort.parse(env.get("LOCKCOST_REDIS"));
			var standalone = new RedisStandaloneConfiguration(primary.getHostText(), primary.getPort());
			standalone.setUsername(username);
			standalone.setPassword(password);
			standalone.setDatabase(database);
			return standalone;
		}
		var sentinel = new RedisSentinelConfiguration(env.get("LOCKCOST_MASTER_NAME"), Set.of(sentinels.split(",")));
		sentinel.setUsername(username);
		sentinel.setPassword(password);
		sentinel.setDatabase(database);
		sentinel.setSentinelUsername(env.get("LOCKCOST_SENTINEL_USERNAME"));
		sentinel.setSentinelPassword(env.get("LOCKCOST_SENTINEL_PASSWORD"));
		return sentinel;
	}

	@Override
	public Adapter.Held tryLock(String key, long waitMillis) throws InterruptedException {
		// The registry names a lock's key registryKey:name.
		var lock = registry.obtain(key.substring(registryKey.length() + 1));
		if (!(waitMillis == 0 ? lock.tryLock() : lock.tryLock(waitMillis, TimeUnit.MILLISECONDS))) {
			return null;
		}
		return () -> {
			try {
				lock.unlock();
				return true;
			} catch (ConcurrentModificationException e) { // "Lock was released in the store due to expiration"
				return false;
			}
		};
	}

	@Override
	public void plain(String key) {
		commands.opsForValue().setIfAbsent(key, "1", Duration.ofSeconds(1));
	}

	@Override
	public void close() {
		registry.destroy();
		connections.destroy();
	}
}
