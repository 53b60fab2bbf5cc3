package programs

// A Package is a piece of software under the names that the package managers give it. Each name may be a list that is
// separated by spaces, and is "" if that manager does not have the software.
type Package struct {
	Title                     string // its name in messages
	APT, Homebrew, DNF, Conda string
	// Core is what lockcost fetches in place of APT, if that is set. Some releases add a version to these names, so they
	// are no advice for a user.
	Core string
	// Name is the prefix of its directory in the cache. It is "" if lockcost cannot fetch the package.
	Name string
}

// A Program is an executable that lockcost runs, or offers to the user's commands.
type Program struct {
	Names   []string // the names of interchangeable executables, the preferred one first
	Dirs    []string // patterns of directories that are not on the PATH, but in which it may be installed
	Package Package
}

// The packages of the servers include their clients.
var (
	redis = Package{
		Title: "Redis", Name: "redis", APT: "redis-server redis-tools",
		Homebrew: "redis", DNF: "valkey", Conda: "redis-server",
	}
	mariaDB = Package{
		Title: "MariaDB", Name: "mariadb", APT: "mariadb-server", Core: "mariadb-server-core mariadb-client-core",
		Homebrew: "mariadb", DNF: "mariadb-server", Conda: "mysql-server mysql-client",
	}
	postgreSQL = Package{
		Title: "PostgreSQL", Name: "postgresql", APT: "postgresql postgresql-client",
		Homebrew: "postgresql@17", DNF: "postgresql-server", Conda: "postgresql",
	}
)

// postgresDirs has a directory for each version in Debian, in PostgreSQL's own RPMs and in Homebrew.
var postgresDirs = []string{
	"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", "/opt/homebrew/opt/postgresql*/bin", "/usr/local/opt/postgresql*/bin",
}

// The servers that lockcost can fetch.
var (
	RedisServer    = Program{Names: []string{"redis-server", "valkey-server"}, Package: redis}
	MySQLServer    = Program{Names: []string{"mariadbd", "mysqld"}, Package: mariaDB}
	PostgresServer = Program{Names: []string{"postgres"}, Dirs: postgresDirs, Package: postgreSQL}
)

// RedisCLI is the command-line client of Redis.
var RedisCLI = Program{Names: []string{"redis-cli"}, Package: redis}

// tools are the programs that lockcost can fetch for a user's shell commands. Each has one name, because a command
// runs it by that name.
var tools = []Program{
	RedisCLI,
	{Names: []string{"mysql"}, Package: mariaDB},
	{Names: []string{"mariadb"}, Package: mariaDB},
	{Names: []string{"psql"}, Dirs: postgresDirs, Package: postgreSQL},
	{Names: []string{"curl"}, Package: sameEverywhere("curl")},
	{Names: []string{"jq"}, Package: sameEverywhere("jq")},
}

func sameEverywhere(name string) Package {
	return Package{Title: name, Name: name, APT: name, Homebrew: name, DNF: name, Conda: name}
}
