# No instance gets a directory or a disk of its host.
package main

deny contains finding(object, sprintf("devices.%s.source", [name]), sprintf("mounts %s of the host", [device.source])) if {
	some object in workloads
	some name, device in object.effective.devices
	device.type == "disk"
	not device.pool
	startswith(device.source, "/")
}

deny contains finding(object, sprintf("devices.%s", [name]), sprintf("has the block device %s of the host", [name])) if {
	some object in workloads
	some name, device in object.effective.devices
	device.type == "unix-block"
}

deny contains finding(object, path, sprintf("may have a disk of the host: %s is not known", [path])) if {
	some object in workloads
	some name, _ in object.effective.devices
	some key in {"type", "pool", "source"}
	path := sprintf("devices.%s.%s", [name, key])
	path in object.unknown.values
}
