# Every instance has a memory limit, of its own or from a profile.
package main

deny contains finding(instance, "config.limits.memory", "has no known limits.memory") if {
	some instance in instances
	not has_memory_limit(instance)
}

# A size is a number of bytes.
has_memory_limit(instance) if {
	limit := instance.effective.config["limits.memory"]
	is_number(limit)
	limit > 0
}

# A share of the host stays text.
has_memory_limit(instance) if regex.match(`^[1-9][0-9]?%$`, instance.effective.config["limits.memory"])
