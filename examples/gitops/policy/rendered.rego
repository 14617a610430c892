# What the rules share. Their input is the output of `seedbed render --format json`.
package main

# Instances that are launched by hand get profiles too, so the rules look at both kinds.
workloads contains object if {
	some object in input.objects
	object.kind in {"instance", "profile"}
}

instances contains object if {
	some object in workloads
	object.kind == "instance"
}

# A finding at the line of a value, which may be in a profile or in an overlay.
finding(object, path, text) := {"msg": message, "_loc": {"file": origin.file, "line": origin.line}} if {
	origin := origin_of(object, path)
	message := sprintf("%s:%d: %s%s %s", [origin.file, origin.line, object.key, site_of(object), text])
}

origin_of(object, path) := object.origins[path]

origin_of(object, path) := object.origins.name if not object.origins[path]

site_of(object) := sprintf(" of the site %s", [object.site]) if object.site

site_of(object) := "" if not object.site

# A rule that matches nothing passes. So other input, such as a manifest or the output of a failed command, is refused.
deny contains "the input is not the output of seedbed render --format json" if not is_rendered

is_rendered if {
	input.format_version == 1
	count(input.objects) > 0
}

# An undeclared profile could have any key and any device.
deny contains finding(instance, "profiles", text) if {
	some instance in instances
	some profile in instance.unknown.profiles
	text := sprintf("has the profile %s, whose content these files do not declare", [profile])
}
