import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.PublicKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.TrustManagerFactory;

/** The TLS settings and the password file in the environment, as the Java libraries take them. */
final class Security {
	static final boolean TLS = System.getenv("LOCKCOST_TLS") != null;
	static final boolean SKIP_VERIFY = System.getenv("LOCKCOST_TLS_SKIP_VERIFY") != null;
	static final String SERVER_NAME = System.getenv("LOCKCOST_TLS_SERVER_NAME");
	static final String PASSWORD_FILE = System.getenv("LOCKCOST_REDIS_PASSWORD_FILE");

	/** Returns what the password file contains now. */
	static String password() {
		try {
			return Files.readString(Path.of(PASSWORD_FILE)).replaceAll("[\r\n]+$", "");
		} catch (IOException e) {
			throw new UncheckedIOException(e);
		}
	}

	/** Sets the name for SNI, which the JDK also looks for in the certificate. */
	static SSLParameters withServerName(SSLParameters parameters) {
		if (SERVER_NAME != null) {
			parameters.setServerNames(List.of(new SNIHostName(SERVER_NAME)));
		}
		return parameters;
	}

	/** Returns the given CAs, or else the system's. */
	static TrustManagerFactory trust() throws Exception {
		String file = System.getenv("LOCKCOST_TLS_CA");
		KeyStore store = null;
		if (file != null) {
			store = emptyStore();
			for (Certificate certificate : certificates(file)) {
				store.setCertificateEntry("ca" + store.size(), certificate);
			}
		}
		var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
		factory.init(store);
		return factory;
	}

	/** Returns the client certificate, if there is one. */
	static KeyManagerFactory keys() throws Exception {
		String file = System.getenv("LOCKCOST_TLS_CERT");
		KeyStore store = emptyStore();
		if (file != null) {
			Certificate[] chain = certificates(file);
			store.setKeyEntry("client", privateKey(chain[0].getPublicKey()), new char[0], chain);
		}
		var factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
		factory.init(store, new char[0]);
		return factory;
	}

	private static KeyStore emptyStore() throws Exception {
		var store = KeyStore.getInstance("JKS");
		store.load(null, null);
		return store;
	}

	private static Certificate[] certificates(String file) throws Exception {
		var der = new ByteArrayOutputStream();
		for (MatchResult block : blocks(file, "CERTIFICATE")) {
			der.write(Base64.getMimeDecoder().decode(block.group(2)));
		}
		return CertificateFactory.getInstance("X.509")
			.generateCertificates(new ByteArrayInputStream(der.toByteArray())).toArray(Certificate[]::new);
	}

	/** Returns the PEM blocks whose label matches, as the groups label and content. */
	private static List<MatchResult> blocks(String file, String label) throws IOException {
		return Pattern.compile("-----BEGIN (" + label + ")-----([^-]+)").matcher(Files.readString(Path.of(file))).results().toList();
	}

	/** Java reads only PKCS #8, so an RSA or EC PRIVATE KEY is wrapped in that first (RFC 5208, section 5). */
	private static PrivateKey privateKey(PublicKey publicKey) throws Exception {
		MatchResult block = blocks(System.getenv("LOCKCOST_TLS_KEY"), "(?:RSA |EC )?PRIVATE KEY").get(0);
		byte[] key = Base64.getMimeDecoder().decode(block.group(2));
		if (!block.group(1).equals("PRIVATE KEY")) {
			byte[] info = publicKey.getEncoded(); // a sequence that begins with the algorithm
			int start = info[1] < 0 ? 2 + (info[1] & 0x7f) : 2;
			byte[] version = {2, 1, 0}, algorithm = Arrays.copyOfRange(info, start, start + 2 + info[start + 1]);
			key = der(0x30, version, algorithm, der(0x04, key));
		}
		return KeyFactory.getInstance(publicKey.getAlgorithm()).generatePrivate(new PKCS8EncodedKeySpec(key));
	}

	private static byte[] der(int tag, byte[]... parts) {
		int length = Arrays.stream(parts).mapToInt(part -> part.length).sum();
		var out = new ByteArrayOutputStream();
		out.write(tag);
		if (length > 0xff) {
			out.write(0x82);
			out.write(length >> 8);
		} else if (length > 0x7f) {
			out.write(0x81);
		}
		out.write(length);
		Arrays.stream(parts).forEach(out::writeBytes);
		return out.toByteArray();
	}
}
