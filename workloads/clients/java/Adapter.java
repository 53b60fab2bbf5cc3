import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * The protocol loop of all Java adapters. It reads requests, gives each to its
 * worker's own thread, and writes the replies. ../README.md describes the protocol.
 */
final class Adapter {
	/** A lock library. Its locks belong to the thread that takes them. */
	interface Library extends AutoCloseable {
		/** Returns null if somebody else still holds the lock after waitMillis, which may be 0. */
		Held tryLock(String key, long waitMillis) throws Exception;

		/** Writes a key that expires, through the same client but without a lock. */
		void plain(String key) throws Exception;
	}

	/** A lock that was granted. */
	interface Held {
		/** Returns false if the lock was no longer ours. */
		boolean unlock() throws Exception;

		/** The fencing token; 0 for none. */
		default long token() { return 0; }
	}

	private static final FileOutputStream OUT = new FileOutputStream(FileDescriptor.out);

	private final Library library;
	private final long leaseMillis;
	private final Map<String, BlockingQueue<String[]>> workers = new HashMap<>();

	private Adapter(Library library, long leaseMillis) {
		this.library = library;
		this.leaseMillis = leaseMillis;
	}

	/**
	 * Makes an exception in the calling thread end the process with its messages. The library's threads would
	 * keep it alive.
	 */
	static void exitOnFailure() {
		Thread.currentThread().setUncaughtExceptionHandler((thread, e) -> {
			for (Throwable cause = e; cause != null; cause = cause.getCause()) {
				System.err.println(cause.getMessage() == null ? cause : cause.getMessage());
			}
			System.exit(1);
		});
	}

	/** Serves requests until the input ends. A lock lasts for leaseMillis if nobody renews it. */
	static void serve(Library library, long leaseMillis) throws Exception {
		System.setOut(System.err); // keep library output out of the protocol
		var adapter = new Adapter(library, leaseMillis);
		send("- ready");
		var in = new BufferedReader(new InputStreamReader(System.in));
		for (String line; (line = in.readLine()) != null;) {
			String[] request = line.split(" "); // id, command, worker, key, wait
			if (request[1].equals("nothing")) {
				send(request[0] + " done");
			} else {
				adapter.queue(request[2]).add(request);
			}
		}
		library.close();
		System.exit(0);
	}

	/** Where to dial the servers that the Sentinels announce, by host:port. */
	static Map<String, String> natMap() {
		var natMap = new HashMap<String, String>();
		for (String pair : System.getenv().getOrDefault("LOCKCOST_NAT_MAP", "").split(",")) {
			if (!pair.isEmpty()) {
				natMap.put(pair.split("=")[0], pair.split("=")[1]);
			}
		}
		return natMap;
	}

	static synchronized void send(String line) {
		try {
			OUT.write((line + "\n").getBytes());
		} catch (IOException e) {
			System.exit(1); // lockcost has exited
		}
	}

	private synchronized BlockingQueue<String[]> queue(String worker) {
		return workers.computeIfAbsent(worker, name -> {
			var requests = new LinkedBlockingQueue<String[]>();
			var thread = new Thread(() -> work(name, requests), "worker-" + name);
			thread.setDaemon(true);
			thread.start();
			return requests;
		});
	}

	private synchronized void forget(String worker) { workers.remove(worker); }

	/**
	 * Executes a worker's requests. If a lock may still be there after an error,
	 * the thread ends and the worker gets a new one, because the locks are
	 * reentrant.
	 */
	private void work(String worker, BlockingQueue<String[]> requests) {
		Held held = null;
		for (boolean clean = true; clean;) {
			String[] request;
			try {
				request = requests.take();
			} catch (InterruptedException e) {
				return;
			}
			String reply;
			long start = System.nanoTime();
			try {
				switch (request[1]) {
					case "acquire" -> {
						held = library.tryLock(request[3], request.length > 4 ? Long.parseLong(request[4]) : 0);
						long elapsed = System.nanoTime() - start;
						reply = held == null ? "held " + elapsed : "granted " + elapsed + " " + held.token() + " " + leaseMillis;
					}
					case "release" -> {
						clean = held.unlock();
						reply = (clean ? "released " : "lost ") + (System.nanoTime() - start);
					}
					default -> {
						library.plain(request[3]);
						reply = "done " + (System.nanoTime() - start);
					}
				}
			} catch (Throwable e) { // including NoClassDefFoundError: every request needs a reply
				clean = false;
				reply = "error " + e.getClass().getSimpleName() + " " + String.valueOf(e.getMessage()).replace('\n', ' ');
			}
			if (!clean) {
				forget(worker); // before the reply, after which the next request may come
			}
			send(request[0] + " " + reply);
		}
	}
}
