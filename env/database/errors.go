package database

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// Class is an engine-independent category of errors.
type Class string

// The error classes. Their values appear in stored results.
const (
	ConnectionLost     Class = "connection" // the statement may or may not have been executed
	Deadlock           Class = "deadlock"   // or a serialization failure: rolled back, safe to retry
	Denied             Class = "denied"
	DuplicateKey       Class = "duplicate-key"
	LockTimeout        Class = "lock-timeout"
	LoginFailed        Class = "login-failed"
	MissingDatabase    Class = "missing-database"
	MissingTable       Class = "missing-table"
	ReadOnly           Class = "read-only"
	TableExists        Class = "table-exists"
	TooManyConnections Class = "too-many-connections"
	Other              Class = "error" // any other error reply
)

// ErrReadOnly means that a server says it is read-only, even if it would let this user write. Its class is ReadOnly.
var ErrReadOnly = errors.New("the server is read-only")

// Classify returns the class of err, or "" if it is neither an error reply nor a lost
// connection.
func Classify(err error) Class {
	if class, _ := reply(err); class != "" {
		return class
	}
	if errors.Is(err, ErrReadOnly) {
		return ReadOnly
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return ""
	}
	if _, ok := errors.AsType[net.Error](err); ok {
		return ConnectionLost
	}
	for _, lost := range []error{mysql.ErrInvalidConn, pgconn.ErrConnClosed, driver.ErrBadConn, io.EOF,
		io.ErrUnexpectedEOF} {
		if errors.Is(err, lost) {
			return ConnectionLost
		}
	}
	return ""
}

// GaveUp reports whether the server has ended a statement because it took too long, or waited too long for a lock.
func GaveUp(err error) bool {
	my, _ := errors.AsType[*mysql.MySQLError](err)
	pg, _ := errors.AsType[*pgconn.PgError](err)
	return Classify(err) == LockTimeout ||
		my != nil && my.Number == 1969 || // ER_STATEMENT_TIMEOUT
		pg != nil && pg.Code == "57014" // query_canceled
}

// reply extracts the server's error reply from err, if there is one.
func reply(err error) (class Class, message string) {
	if e, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return cmp.Or(mysqlErrors[e.Number], Other), e.Message
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return cmp.Or(postgresErrors[e.Code], Other), e.Message
	}
	return "", ""
}

// Explain wraps err in one line that names the ledger and suggests a fix. It returns nil
// if err is nil.
func (a Address) Explain(err error) error { return a.ExplainAs("ledger at "+a.Addr, err) }

// ExplainAs is like Explain for a server with another name.
func (a Address) ExplainAs(server string, err error) error {
	if err == nil {
		return nil
	}
	class, message := reply(err)
	network, _ := errors.AsType[*net.OpError](err)
	switch {
	case class != "":
		message += cmp.Or(a.rejectedSetting(err), a.hint(class))
	case network != nil && network.Op == "dial":
		message = "unreachable (" + network.Err.Error() + "): check the address and that it is running"
	case errors.Is(err, context.DeadlineExceeded):
		message = "timed out"
	case Classify(err) == ConnectionLost:
		message = "connection failed (" + err.Error() + "): check that a " + string(a.Engine) + " server is running there"
	// pgx has no type for these. Which one a MySQL server causes depends on the length of its greeting.
	case strings.Contains(err.Error(), "received unexpected message"),
		strings.Contains(err.Error(), "failed to receive message"):
		message = "unexpected reply: check that a " + string(a.Engine) + " server is running there"
	default:
		message = err.Error()
	}
	return explained{server + ": " + strings.Join(strings.Fields(message), " "), err}
}

func (a Address) hint(class Class) string {
	switch {
	// MariaDB does not say whether the password was wrong or TLS is required.
	case class == LoginFailed && a.Engine == MySQL && a.TLS == nil:
		return ": check the credentials, and add ?tls=true if the server requires TLS"
	case class == LoginFailed && a.Engine == MySQL && a.TLS.Certificates == nil:
		return ": check the credentials, and add ssl-cert and ssl-key if the user needs a certificate"
	case class == Denied && a.Engine == MySQL:
		return ": grant CREATE, DROP, SELECT, INSERT and UPDATE on the database"
	case class == Denied:
		return ": grant CONNECT on the database and CREATE on the schema"
	case class == MissingDatabase:
		return ": create it first"
	case class == TooManyConnections:
		return ": raise max_connections"
	case class == ReadOnly:
		return ": connect to the primary"
	}
	return ""
}

type explained struct {
	message string
	err     error
}

func (e explained) Error() string { return e.message }
func (e explained) Unwrap() error { return e.err }

var mysqlErrors = map[uint16]Class{
	1020: Deadlock,           // ER_CHECKREAD, with innodb_snapshot_isolation
	1040: TooManyConnections, // ER_CON_COUNT_ERROR
	1044: Denied,             // ER_DBACCESS_DENIED_ERROR
	1045: LoginFailed,        // ER_ACCESS_DENIED_ERROR
	1049: MissingDatabase,    // ER_BAD_DB_ERROR
	1050: TableExists,        // ER_TABLE_EXISTS_ERROR
	1053: ConnectionLost,     // ER_SERVER_SHUTDOWN
	1062: DuplicateKey,       // ER_DUP_ENTRY
	1130: LoginFailed,        // ER_HOST_NOT_PRIVILEGED
	1142: Denied,             // ER_TABLEACCESS_DENIED_ERROR
	1143: Denied,             // ER_COLUMNACCESS_DENIED_ERROR
	1146: MissingTable,       // ER_NO_SUCH_TABLE
	1203: TooManyConnections, // ER_TOO_MANY_USER_CONNECTIONS
	1205: LockTimeout,        // ER_LOCK_WAIT_TIMEOUT
	1213: Deadlock,           // ER_LOCK_DEADLOCK
	1226: TooManyConnections, // ER_USER_LIMIT_REACHED
	1290: ReadOnly,           // ER_OPTION_PREVENTS_STATEMENT
	1792: ReadOnly,           // ER_CANT_EXECUTE_IN_READ_ONLY_TRANSACTION
	1836: ReadOnly,           // ER_READ_ONLY_MODE
	1927: ConnectionLost,     // ER_CONNECTION_KILLED
	3159: LoginFailed,        // ER_SECURE_TRANSPORT_REQUIRED
	3169: ConnectionLost,     // ER_SESSION_WAS_KILLED
	4031: ConnectionLost,     // ER_CLIENT_INTERACTION_TIMEOUT
}

// postgresErrors is keyed by SQLSTATE.
var postgresErrors = map[string]Class{
	"23505": DuplicateKey,       // unique_violation
	"25006": ReadOnly,           // read_only_sql_transaction
	"25P03": ConnectionLost,     // idle_in_transaction_session_timeout
	"25P04": ConnectionLost,     // transaction_timeout
	"28000": LoginFailed,        // invalid_authorization_specification
	"28P01": LoginFailed,        // invalid_password
	"3D000": MissingDatabase,    // invalid_catalog_name
	"40001": Deadlock,           // serialization_failure
	"40P01": Deadlock,           // deadlock_detected
	"42501": Denied,             // insufficient_privilege
	"42710": TableExists,        // duplicate_object: the table's row type
	"42P01": MissingTable,       // undefined_table
	"42P07": TableExists,        // duplicate_table
	"53300": TooManyConnections, // too_many_connections
	"55P03": LockTimeout,        // lock_not_available
	"57P01": ConnectionLost,     // admin_shutdown
	"57P02": ConnectionLost,     // crash_shutdown
	"57P03": ConnectionLost,     // cannot_connect_now
	"57P05": ConnectionLost,     // idle_session_timeout
}
