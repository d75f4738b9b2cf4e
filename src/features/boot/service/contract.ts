/**
 * The interface between the service `boot` and a bare machine. The machine learns the service's URL, as
 * `http://10.0.0.1:6980`, from the kernel's command line, from DHCP or from DNS, and fetches its {@link BootReply} there.
 */
import type { Labels } from '../../centre/service/protocol/messages.ts'

/** Default TCP port of the service's HTTP server. */
export const BOOT_PORT = 6980
/**
 * The DHCP option whose text is the URL. A client must request it. For dnsmasq:
 * `dhcp-option=231,"http://10.0.0.1:6980"`.
 */
export { DHCP_BOOT_URL } from '../../../stack/base/dhcp.ts'
/** Without that option, the service is at this name in the search domains, on {@link BOOT_PORT}. */
export const BOOT_HOST_NAME = 'putnext-boot'

/** The iPXE script passes `putnext.boot=URL putnext.mac=MAC` to the kernel. The MAC is that of the card that booted. */
export const URL_ARGUMENT = 'putnext.boot'
export const MAC_ARGUMENT = 'putnext.mac'

/** The image's files in the service's directory. Replace them by renaming; `.leases` there belongs to the service. */
export const KERNEL_FILE = 'kernel'
export const INITRD_FILE = 'initrd'
/** The builds of iPXE in that directory, which plain PXE firmware loads by TFTP. */
export const IPXE_FILES = { bios: 'undionly.kpxe', x64: 'ipxe.efi', arm64: 'ipxe-arm64.efi' } as const

/**
 * `GET URL/boot/node.json?mac=02:00:5e:10:00:01` answers with a {@link BootReply}. A machine that still has its
 * certificate adds `&joined=1`, and gets no code. Other statuses than 200 come with one sentence of plain text: 403 for a
 * machine that is not admitted, 503 if another attempt may succeed.
 */
export const BOOT_REPLY_PATH = '/boot/node.json'

/** A reader ignores keys that it does not know. */
export interface BootReply {
  readonly version: 1
  /** The same at each boot of the machine. */
  readonly name: string
  /** For `centre.labels` of the node file. */
  readonly labels: Labels
  /** Addresses for `centre.address`; empty if the service knows no centre. */
  readonly centre: readonly string[]
  /** Public keys of minisign as text, for `centre.trusted`. */
  readonly trusted: readonly string[]
  /** `HOST` or `HOST:PORT`, for `joinAuthority` and `trust.authority`; null without `trust`. */
  readonly authority: string | null
  /** SHA-256 of the root's certificate; null without `trust`. */
  readonly root: string | null
  /**
   * A one-time code, which replaces the machine's earlier ones. The certificate will contain the name, and the address from
   * which the machine joins.
   */
  readonly code?: string
}
