package parse

// RoleOptions are what follows WITH. Those that were not given are nil.
type RoleOptions struct {
	Password         *string
	Hashed           bool // Password is a hash already
	Login, Superuser *bool
}

// Permission is what can be granted, as it is written.
type Permission string

// The permissions on data.
const (
	MayCreate Permission = "CREATE"
	MayAlter  Permission = "ALTER"
	MayDrop   Permission = "DROP"
	MaySelect Permission = "SELECT"
	MayModify Permission = "MODIFY"
)

// Resource is a table, a keyspace, or with neither ALL KEYSPACES.
type Resource struct{ Keyspace, Table string }

type (
	// CreateRole is CREATE ROLE, or CREATE USER, which has Login.
	CreateRole struct {
		isStatement
		Role        string
		IfNotExists bool
		RoleOptions
	}

	// AlterRole is ALTER ROLE or ALTER USER.
	AlterRole struct {
		isStatement
		Role     string
		IfExists bool
		RoleOptions
	}

	// DropRole is DROP ROLE or DROP USER.
	DropRole struct {
		isStatement
		Role     string
		IfExists bool
	}

	// Grant is GRANT or REVOKE of permissions.
	Grant struct {
		isStatement
		Revoke      bool
		Permissions []Permission // nil is ALL
		On          Resource
		Role        string
	}

	// GrantRole is GRANT or REVOKE of a role.
	GrantRole struct {
		isStatement
		Revoke       bool
		Role, Member string
	}

	// ListRoles is LIST ROLES or LIST USERS.
	ListRoles struct {
		isStatement
		Users       bool
		Of          string
		NoRecursive bool
	}

	// ListPermissions is LIST PERMISSIONS.
	ListPermissions struct {
		isStatement
		Permissions []Permission // nil is ALL
		On          *Resource
		Of          string
		NoRecursive bool
	}
)
