import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

import org.redisson.config.ClusterServersConfig;
import org.redisson.config.Config;
import org.redisson.config.ConfigSupport;
import org.redisson.config.ReplicatedServersConfig;
import org.redisson.config.SentinelServersConfig;
import org.redisson.config.SingleServerConfig;
import org.yaml.snakeyaml.DumperOptions;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.MappingNode;
import org.yaml.snakeyaml.nodes.Node;
import org.yaml.snakeyaml.nodes.NodeTuple;
import org.yaml.snakeyaml.nodes.ScalarNode;
import org.yaml.snakeyaml.nodes.Tag;

/**
 * A team's Redisson file, made fit for the version that lockcost runs. Most files were written for
 * version 3. Redisson's own loader rejects them without naming the key.
 */
final class RedissonFile {
	/** A mistake in the file. Its message quotes no value, since that may be a password. */
	static final class Invalid extends Exception {
		Invalid(String message) { super(message); }

		Invalid(NodeTuple setting, String problem) { this("line " + line(setting) + ": " + key(setting) + " " + problem); }
	}

	/** A way to find the servers: its key in the file, lockcost's name for it, and its settings. */
	record Mode(String key, String topology, Class<?> settings) {}

	private static final List<Mode> MODES = List.of(
		new Mode("singleServerConfig", "endpoint", SingleServerConfig.class),
		new Mode("sentinelServersConfig", "sentinel", SentinelServersConfig.class),
		new Mode("replicatedServersConfig", "replicated", ReplicatedServersConfig.class),
		new Mode("clusterServersConfig", "cluster", ClusterServersConfig.class));

	/** The settings that describe the team's own servers. */
	private static final Pattern REPLACED = Pattern.compile("address|(sentinel|node)Addresses|masterName|database|natMap(per)?"
		+ "|username|password|sentinel(Username|Password)|credentialsResolver|ssl[A-Z]\\w*");

	private static final String REPLACED_NOTE = "lockcost replaces these settings with those of its own servers";

	private static final Set<String> IGNORED = Set.of(
		// A lock stores no objects, and lockcost has to find it under its name.
		"codec", "codecProvider", "referenceCodecProvider", "nameMapper",
		// The native transports are separate libraries.
		"transportMode",
		// Earlier versions had these, and they have no successor.
		"pingTimeout", "reconnectionTimeout", "failedAttempts", "dnsMonitoring", "useLinuxNativeEpoll", "decodeInExecutor");

	private static final Yaml YAML = yaml();

	/** Null if the file does not name one. */
	Mode mode;
	Config config;
	boolean setsLease;
	private final Map<String, List<String>> changes = new LinkedHashMap<>();

	RedissonFile(String name) throws IOException, Invalid {
		var kept = new ArrayList<NodeTuple>();
		String text = new String(Files.readAllBytes(Path.of(name)), StandardCharsets.UTF_8);
		for (NodeTuple setting : settings(name.endsWith(".properties") ? propertiesToYaml(text) : text)) {
			if (key(setting).matches("\\w+Servers?Config")) {
				kept.add(servers(setting));
			} else {
				adapt(setting, Config.class).ifPresent(kept::add);
			}
			setsLease |= key(setting).equals("lockWatchdogTimeout");
		}
		try {
			config = load(kept);
		} catch (RuntimeException e) {
			blame(kept, null);
			throw new Invalid("Redisson rejects this combination of settings");
		}
		if (mode != null) {
			try {
				ConfigSupport.getConfig(config); // compares the sizes of the pools
			} catch (IllegalArgumentException e) {
				throw new Invalid(mode.key + ": " + e.getMessage());
			}
		}
	}

	/** Returns sentences about the settings that do not apply as they are written. */
	List<String> notes() {
		return changes.entrySet().stream().map(e -> e.getKey() + ": " + String.join(", ", e.getValue()) + ".").toList();
	}

	/** Returns the top-level settings of Redisson's own file, or those that Spring's application.yml stands for. */
	private List<NodeTuple> settings(String text) throws Invalid {
		var all = new ArrayList<NodeTuple>();
		String section = null;
		try {
			// Maven replaces a value such as @profile@ before Spring reads it. As it stands, it is not YAML.
			for (Node document : YAML.composeAll(new StringReader(text.replaceAll(": +(@[\\w.-]+@)", ": '$1'")))) {
				if (document instanceof MappingNode mapping) {
					section = sameSection(section, mapping);
					all.addAll(mapping.getValue());
				} else if (!document.getTag().equals(Tag.NULL)) {
					throw new Invalid("line " + (document.getStartMark().getLine() + 1) + ": want YAML with Redisson's settings");
				}
			}
		} catch (MarkedYAMLException e) {
			throw new Invalid("line " + (e.getProblemMark().getLine() + 1) + ": not valid YAML: " + e.getProblem());
		} catch (YAMLException e) {
			throw new Invalid("not valid YAML: " + e.getMessage());
		}
		return all.stream().anyMatch(setting -> key(setting).matches("spring(\\..*)?")) ? spring(all) : all;
	}

	/** Rewrites each line key=value of a properties file that is about Redis as YAML, and blanks the others. */
	private static String propertiesToYaml(String text) {
		var yaml = new StringBuilder();
		for (String line : text.lines().toList()) {
			String[] pair = line.strip().split("\\s*[=:]\\s*", 2);
			if (pair.length == 2 && pair[0].startsWith("spring.")) {
				yaml.append("'" + pair[0].replace("'", "''") + "': '" + pair[1].replace("'", "''") + "'");
			}
			yaml.append(line.matches("[#!]---") ? "---\n" : "\n"); // the next profile begins
		}
		return yaml.toString().isBlank() ? "spring: {}" : yaml.toString();
	}

	/** One of Spring's properties for Redis. Its name lacks the prefix, and is in lower case without dashes. */
	private record Property(String name, NodeTuple setting) {
		String section() {
			return name.startsWith("sentinel.") ? "sentinelServersConfig"
				: name.startsWith("cluster.") ? "clusterServersConfig" : "singleServerConfig";
		}
	}

	private static void findProperties(List<NodeTuple> settings, String prefix, List<Property> found) {
		for (NodeTuple setting : settings) {
			String path = prefix + key(setting).toLowerCase(Locale.ROOT).replaceAll("[-_]", "");
			String name = path.replaceFirst("^spring\\.(data\\.)?redis\\.", "");
			if (setting.getValueNode() instanceof MappingNode inner && !name.equals("redisson.config")) {
				findProperties(inner.getValue(), path + ".", found);
			} else if (!name.equals(path) && !(setting.getValueNode() instanceof ScalarNode s && s.getValue().isEmpty())) {
				found.add(new Property(name, setting));
			}
		}
	}

	/** Returns the settings that Redisson's Spring Boot starter would use: its own block, or else Spring's properties. */
	private List<NodeTuple> spring(List<NodeTuple> application) throws Invalid {
		var properties = new ArrayList<Property>();
		findProperties(application, "", properties);
		if (properties.isEmpty()) {
			throw new Invalid("this Spring file has nothing under spring.data.redis or spring.redis: pass the file of the "
				+ "profile that has");
		}
		var blocks = properties.stream().filter(p -> p.name.matches("redisson\\.(config|file)")).map(Property::setting).toList();
		return blocks.isEmpty() ? List.of(springServers(properties)) : springBlock(blocks);
	}

	/** Returns the property that selects the mode. As in the starter, Sentinel comes first. */
	private static Optional<Property> decisive(List<Property> properties) {
		return Stream.of("sentinel.", "cluster.", "host", "url")
			.flatMap(kind -> properties.stream().filter(p -> p.name.startsWith(kind))).findFirst();
	}

	/** Returns the section that a profile or those before it select, if any. Which profile is active is not known. */
	private static String sameSection(String earlier, MappingNode profile) throws Invalid {
		var properties = new ArrayList<Property>();
		findProperties(profile.getValue(), "", properties);
		Property p = decisive(properties).orElse(null);
		if (p != null && earlier != null && !earlier.equals(p.section())) {
			throw new Invalid(p.setting, "selects " + p.section() + ", but an earlier profile selects " + earlier
				+ ": pass a file with only the profile to test");
		}
		return p == null ? earlier : p.section();
	}

	/** Returns the section for the mode that Spring's properties select. */
	private NodeTuple springServers(List<Property> properties) throws Invalid {
		Property decisive = decisive(properties).orElse(properties.get(0));
		String section = decisive.section();
		note("Redisson's starter takes Spring's properties as", section);
		var settings = new LinkedHashMap<String, NodeTuple>(); // a later profile overrides an earlier one
		for (Property p : properties) {
			String where = p.name + " (line " + line(p.setting) + ")";
			if (p.name.matches("(connect)?timeout")) {
				if (springMillis(p.setting) <= 0) {
					throw new Invalid(p.setting, "must be positive, because Redisson would time out at once");
				}
				String key = p.name.equals("timeout") ? "timeout" : "connectTimeout";
				settings.put(key, successor(p.setting, key, compose(String.valueOf(springMillis(p.setting)))));
			} else if (p.name.matches("host|port|url|database|username|password|ssl.*|sentinel\\..*|cluster\\.nodes.*")) {
				note(REPLACED_NOTE, where);
			} else {
				note("Ignored", where);
			}
		}
		return successor(decisive.setting, section, mapping(List.copyOf(settings.values())));
	}

	/** Parses a duration as Spring writes it: 2000, 500ms, 2s, 1m or PT2S, or a variable with one of these as its default. */
	private static long springMillis(NodeTuple setting) throws Invalid {
		String text = setting.getValueNode() instanceof ScalarNode s ? s.getValue().toUpperCase(Locale.ROOT) : "";
		text = text.replaceFirst("^\\$\\{[^:]+:(.*)}$", "$1");
		try {
			return text.matches("\\d+(MS)?") ? Long.parseLong(text.replace("MS", ""))
				: Duration.parse(text.startsWith("P") ? text : "PT" + text).toMillis();
		} catch (RuntimeException e) {
			throw new Invalid(setting, "must be a duration, such as 2s");
		}
	}

	private List<NodeTuple> springBlock(List<NodeTuple> found) throws Invalid {
		NodeTuple block = found.get(0);
		if (found.size() > 1) {
			throw new Invalid(found.get(1), "configures Redisson again, after line " + line(block) + ": pass only the one to test");
		}
		if (!(block.getValueNode() instanceof ScalarNode text) || text.getScalarStyle() != DumperOptions.ScalarStyle.LITERAL) {
			throw new Invalid(block, "is not a block of settings (config: |): if it names a file, pass that file");
		}
		// Spring writes a default as ${name:value}, and Redisson as ${name:-value}.
		String settings = text.getValue().replaceAll("(\\$\\{[\\w.]+):(?!-)", "$1:-");
		return settings("\n".repeat(text.getStartMark().getLine() + 1) + settings); // keeps the line numbers
	}

	/** Sets the mode, and returns its section with the settings adapted. */
	private NodeTuple servers(NodeTuple section) throws Invalid {
		if (mode != null) {
			throw new Invalid(section, "follows " + mode.key + ", but Redisson has one mode at a time");
		}
		mode = MODES.stream().filter(m -> m.key.equals(key(section))).findFirst().orElseThrow(() -> new Invalid(section,
			"is not a mode that lockcost can run: those are " + String.join(", ", MODES.stream().map(Mode::key).toList())));
		if (!(section.getValueNode() instanceof MappingNode settings)) {
			throw new Invalid(section, "has no settings below it: indent them, or write {}");
		}
		var kept = new ArrayList<NodeTuple>();
		for (NodeTuple setting : settings.getValue()) {
			adapt(setting, mode.settings).ifPresent(kept::add);
		}
		return new NodeTuple(section.getKeyNode(), mapping(kept));
	}

	/** Returns the setting as Redisson takes it at a level of the file, unless it is left out. */
	private Optional<NodeTuple> adapt(NodeTuple setting, Class<?> level) throws Invalid {
		String key = key(setting), where = key + " (line " + line(setting) + ")";
		if (IGNORED.contains(key)) {
			note("Ignored", where);
			return Optional.empty();
		}
		NodeTuple adapted = translate(setting);
		if (!has(level, key(adapted))) {
			throw new Invalid(setting, misplaced(key(adapted)));
		}
		if (REPLACED.matcher(key).matches()) {
			note(REPLACED_NOTE, where);
			return Optional.empty();
		}
		if (namesMissingClass(setting.getValueNode())) {
			note("Ignored, because lockcost does not have the class", where);
			return Optional.empty();
		}
		if (adapted != setting) {
			note("Translated for Redisson 4", where + " to " + key(adapted));
		}
		return Optional.of(adapted);
	}

	private void note(String change, String setting) { changes.computeIfAbsent(change, c -> new ArrayList<>()).add(setting); }

	/** Returns the successor of a setting of version 3, or else the setting itself. */
	private static NodeTuple translate(NodeTuple old) throws Invalid {
		return switch (key(old)) {
			case "retryInterval" -> successor(old, "retryDelay",
				compose("!<org.redisson.config.ConstantDelay> {delay: " + Duration.ofMillis(millis(old)) + "}"));
			case "failedSlaveCheckInterval" -> successor(old, "failedSlaveNodeDetector",
				compose("!<org.redisson.client.FailedConnectionDetector> {checkInterval: " + millis(old) + "}"));
			case "slaveSubscriptionConnectionPoolSize" -> successor(old, "subscriptionConnectionPoolSize", old.getValueNode());
			case "slaveSubscriptionConnectionMinimumIdleSize" ->
				successor(old, "subscriptionConnectionMinimumIdleSize", old.getValueNode());
			default -> old;
		};
	}

	private static NodeTuple successor(NodeTuple old, String key, Node value) {
		Node at = old.getKeyNode();
		return new NodeTuple(new ScalarNode(Tag.STR, key, at.getStartMark(), at.getEndMark(), DumperOptions.ScalarStyle.PLAIN), value);
	}

	/** Has Redisson read the value as another number of milliseconds, so that it resolves ${VARIABLES}. */
	private static long millis(NodeTuple setting) throws Invalid {
		try {
			return load(List.of(successor(setting, "lockWatchdogTimeout", setting.getValueNode()))).getLockWatchdogTimeout();
		} catch (RuntimeException e) {
			throw new Invalid(setting, "must be a number of milliseconds");
		}
	}

	private static boolean has(Class<?> level, String key) {
		return !key.isEmpty() && Arrays.stream(level.getMethods())
			.anyMatch(m -> m.getName().equals("set" + Character.toUpperCase(key.charAt(0)) + key.substring(1)));
	}

	/** Says where a key belongs that is not known at its level. */
	private String misplaced(String key) {
		if (has(Config.class, key)) {
			return "belongs at the top level, not under " + mode.key;
		}
		List<String> owners = MODES.stream().filter(m -> has(m.settings, key)).map(Mode::key).toList();
		return owners.isEmpty() ? "is not a setting of Redisson" : "belongs under " + String.join(" or ", owners);
	}

	private static boolean namesMissingClass(Node value) {
		String name = value.getTag().getValue().replace(Tag.PREFIX, "");
		return name.contains(".") && RedissonFile.class.getResource("/" + name.replace('.', '/') + ".class") == null;
	}

	/** Throws for the first setting that Redisson rejects on its own. section is null at the top level. */
	private void blame(List<NodeTuple> settings, NodeTuple section) throws Invalid {
		for (NodeTuple setting : settings) {
			if (mode != null && key(setting).equals(mode.key)) {
				blame(((MappingNode) setting.getValueNode()).getValue(), setting);
				continue;
			}
			try {
				load(List.of(section == null ? setting : new NodeTuple(section.getKeyNode(), mapping(List.of(setting)))));
			} catch (RuntimeException e) {
				boolean variable = setting.getValueNode() instanceof ScalarNode s && s.getValue().contains("${");
				throw new Invalid(setting, "has a value that Redisson rejects" + (variable ? ": is its variable set?" : ""));
			}
		}
	}

	private static Config load(List<NodeTuple> settings) {
		var text = new StringWriter();
		YAML.serialize(mapping(settings), text);
		return Config.fromYAML(text.toString());
	}

	private static Yaml yaml() {
		var options = new LoaderOptions();
		options.setTagInspector(tag -> true); // it only composes nodes, and creates no objects
		return new Yaml(options);
	}

	private static Node compose(String text) { return YAML.compose(new StringReader(text)); }

	private static Node mapping(List<NodeTuple> settings) { return new MappingNode(Tag.MAP, settings, DumperOptions.FlowStyle.BLOCK); }

	private static String key(NodeTuple setting) { return setting.getKeyNode() instanceof ScalarNode s ? s.getValue() : ""; }

	private static int line(NodeTuple setting) { return setting.getKeyNode().getStartMark().getLine() + 1; }
}
