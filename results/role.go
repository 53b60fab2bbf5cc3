package results

import "strings"

// Role is the function of a node. Members of other lock services have the service's name
// as their role.
type Role string

// The roles.
const (
	RolePrimary  Role = "primary"
	RoleReplica  Role = "replica"
	RoleSentinel Role = "sentinel"
	RoleRedlock  Role = "redlock"
	RoleLedger   Role = "ledger"
)

// RoleOf returns the role of a node from its name, which records store as ROLE or ROLE-N.
func RoleOf(node string) Role {
	role, _, _ := strings.Cut(node, "-")
	return Role(role)
}
