# No instance is privileged.
package main

deny contains finding(object, "config.security.privileged", "is privileged") if {
	some object in workloads
	object.effective.config["security.privileged"] == true
}

deny contains finding(object, "config.security.privileged", "may be privileged: the value is not known") if {
	some object in workloads
	"config.security.privileged" in object.unknown.values
}

# These keys can map the root of the host, or mount its files, in a syntax that no rule reads.
deny contains finding(object, concat(".", ["config", key]), sprintf("has %s, which cannot be checked", [key])) if {
	some object in workloads
	some key, _ in object.effective.config
	startswith(key, "raw.")
}
