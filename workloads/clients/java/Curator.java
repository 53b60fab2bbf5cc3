import java.util.Map;
import java.util.concurrent.TimeUnit;

import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.ExponentialBackoffRetry;
import org.apache.zookeeper.CreateMode;

/** Curator's InterProcessMutex, with the listener that its documentation asks for. */
final class Curator implements Adapter.Library {
	private final CuratorFramework client;
	private final String root;

	private Curator(CuratorFramework client, String root) {
		this.client = client;
		this.root = root;
	}

	public static void main(String[] options) throws Exception {
		Adapter.exitOnFailure();
		Map<String, String> env = System.getenv();
		int session = Integer.parseInt(env.get("LOCKCOST_TTL_MS"));
		var client = CuratorFrameworkFactory.newClient(env.get("LOCKCOST_ZOOKEEPER"), session, 15_000, new ExponentialBackoffRetry(1000, 3));
		client.getConnectionStateListenable().addListener((c, state) -> {
			if (state == ConnectionState.LOST) {
				Adapter.send("- lost"); // every lock of the session
			} else if (state == ConnectionState.SUSPENDED) {
				Adapter.send("- unsure");
			}
		});
		client.start();
		if (!client.blockUntilConnected(30, TimeUnit.SECONDS)) {
			throw new IllegalStateException("no ZooKeeper answers at " + env.get("LOCKCOST_ZOOKEEPER"));
		}
		Adapter.serve(new Curator(client, "/" + env.get("LOCKCOST_PREFIX").replaceAll(":$", "") + "/"), session);
	}

	private String path(String key) { return root + key.replace("/", "%2F"); }

	@Override
	public Adapter.Held tryLock(String key, long waitMillis) throws Exception {
		var mutex = new InterProcessMutex(client, path(key));
		if (!mutex.acquire(waitMillis, TimeUnit.MILLISECONDS)) {
			return null;
		}
		return () -> {
			mutex.release();
			return true;
		};
	}

	@Override
	public void plain(String key) throws Exception {
		client.create().creatingParentContainersIfNeeded().withMode(CreateMode.EPHEMERAL).forPath(path(key));
		client.delete().inBackground().forPath(path(key));
	}

	@Override
	public void close() { client.close(); }
}
