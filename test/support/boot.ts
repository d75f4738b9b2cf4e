/** Messages of DHCP and TFTP clients, built without the server's code. */

export type RawOptions = Readonly<Record<number, string | readonly number[]>>

export const octets = (address: string): number[] => address.split('.').map(Number)

export interface RawDhcp {
  readonly type: number
  readonly mac: string
  readonly client?: string
  readonly relay?: string
  readonly options?: RawOptions
}

export function dhcpRequest({ type, mac, client = '0.0.0.0', relay = '0.0.0.0', options }: RawDhcp): Buffer {
  const head = Buffer.alloc(240)
  head.set([1, 1, 6, 0, 1, 2, 3, 4])
  head.set(octets(client), 12)
  head.set(octets(relay), 24)
  head.write(mac.replaceAll(':', ''), 28, 'hex')
  head.set([99, 130, 83, 99], 236)
  const parts = Object.entries({ 53: [type], ...options }).map(([code, value]) =>
    Buffer.from([Number(code), value.length, ...(typeof value === 'string' ? Buffer.from(value) : value)]),
  )
  return Buffer.concat([head, ...parts, Buffer.of(255)])
}

export function dhcpReply(given: Uint8Array) {
  const bytes = Buffer.from(given)
  const options = new Map<number, Buffer>()
  for (let at = 240; (bytes[at] ?? 255) !== 255; at += 2 + bytes[at + 1]!)
    options.set(bytes[at]!, bytes.subarray(at + 2, at + 2 + bytes[at + 1]!))
  return {
    type: options.get(53)![0]!,
    yours: bytes.subarray(16, 20).join('.'),
    nextServer: bytes.subarray(20, 24).join('.'),
    isBroadcast: bytes[10] === 0x80,
    file: bytes.toString('latin1', 108, 236).split('\0')[0]!,
    options,
  }
}

/** The options of firmware with this architecture, and those of iPXE. */
export const pxe = (architecture: number): RawOptions => ({ 60: 'PXEClient:Arch:0', 93: [0, architecture] })
export const IPXE: RawOptions = { ...pxe(0), 77: 'iPXE', 175: [19, 1, 1] }

export const tftpRequest = (operation: number, ...words: readonly (string | number)[]): Buffer =>
  Buffer.from(`\0${String.fromCharCode(operation)}${words.join('\0')}\0`)

export const tftpAck = (block: number): Buffer => Buffer.of(0, 4, block >> 8, block)
