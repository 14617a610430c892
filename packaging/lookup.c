/* Linked into the static seedbed-lite.
 *
 * glibc has its lookups in /etc/hosts and in DNS built in. For any other service in /etc/nsswitch.conf it would load a library
 * of the machine, which need not fit a static program.
 */
#include <nss.h>

__attribute__((constructor)) static void use_built_in_lookups(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
    __nss_configure_lookup("group", "files");
    __nss_configure_lookup("services", "files");
}
