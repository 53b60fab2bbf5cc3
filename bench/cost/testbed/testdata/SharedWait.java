import io.lettuce.core.RedisClient;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.api.sync.RedisCommands;
import java.util.Random;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Takes locks with SET and WAIT as a service does, from 200 threads on one Lettuce connection. The arguments are the
 * address of Redis and any number of rates. It prints the P50 of the acquire at each rate, in nanoseconds.
 */
public class SharedWait {
	static final String RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end";

	public static void main(String[] args) throws Exception {
		var redis = RedisClient.create("redis://" + args[0]).connect().sync();
		measure(redis, 1000, 0); // for the JIT compiler
		for (int i = 1; i < args.length; i++) {
			System.out.println(measure(redis, Integer.parseInt(args[i]), 1));
		}
		System.exit(0);
	}

	static long measure(RedisCommands<String, String> redis, int rate, int replicas) throws Exception {
		var threads = Executors.newFixedThreadPool(200);
		var latencies = new ConcurrentLinkedQueue<Long>();
		var random = new Random(1);
		long next = System.nanoTime();
		for (int i = 0; i < 5 * rate; i++) {
			long due = next += (long) (random.nextExponential() * 1e9 / rate);
			LockSupport.parkNanos(due - System.nanoTime());
			String key = "lettuce:" + due;
			threads.execute(() -> {
				redis.set(key, "owner", SetArgs.Builder.nx().px(30_000));
				redis.waitForReplication(replicas, 100);
				latencies.add(System.nanoTime() - due);
				redis.eval(RELEASE, ScriptOutputType.INTEGER, new String[] {key}, "owner");
			});
		}
		threads.shutdown();
		threads.awaitTermination(1, TimeUnit.SECONDS); // under overload, the P50 so far is a lower bound
		var sorted = latencies.stream().sorted().toList();
		return sorted.get(sorted.size() / 2);
	}
}
