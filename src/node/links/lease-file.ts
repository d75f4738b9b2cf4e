/** The option `leaseFile` of a link: its DHCP lease on the host's disk. */

import { readFileSync, rmSync } from 'node:fs'
import * as v from 'valibot'
import { replaceFile } from '../../stack/host/file/replace-file.ts'
import { Ether } from '../../stack/inet/ether/ether.ts'
import type { AddressSource } from '../../stack/inet/ether/link-configurer.ts'
import type { DhcpReply } from '../../stack/inet/wire/dhcp.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import type { Stream } from '../../stack/streams/stream.ts'

const integer = (min: number, max: number) =>
  v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max))
const word = integer(-(2 ** 31), 2 ** 31 - 1)
const seconds = integer(0, 2 ** 32 - 1)
const length = integer(0, 32)

const keptSchema = v.object({
  version: v.literal(1),
  grantedMs: v.number(),
  lease: v.object({
    type: word,
    xid: word,
    address: word,
    prefixLength: length,
    server: word,
    leaseSeconds: seconds,
    renewalSeconds: seconds,
    rebindingSeconds: seconds,
    routes: v.array(v.object({ destination: word, length, gateway: word })),
    dns: v.array(word),
    search: v.array(v.string()),
    mtu: v.exactOptional(integer(0, 0xffff)),
  }),
})

/** The DHCP client on a link's stream, if it has one. */
export const dhcpOf = (stream: Stream): AddressSource | null =>
  stream.instances().flatMap(({ queue: { state } }) => (state instanceof Ether && state.dhcp) || [])[0] ??
  null

/** @returns null if the lease has ended @throws if the text is not a lease */
export function parseKeptLease(text: string, nowMs: number): { lease: DhcpReply; leftMs: number } | null {
  const { grantedMs, lease } = v.parse(keptSchema, JSON.parse(text))
  // A clock that went back must not lengthen the lease.
  const leftMs = Math.floor(lease.leaseSeconds * 1_000 - Math.max(0, nowMs - grantedMs))
  return leftMs > 0 ? { lease, leftMs } : null
}

/** A file that cannot be read or written costs a warning: the link then depends on its server, as without the file. */
export function keepLease(stream: Stream, path: string, runtime: Runtime): void {
  const dhcp = dhcpOf(stream)
  if (dhcp === null) return
  const warn = (what: string, error: unknown): void =>
    runtime.event('warn', 'ether.lease-file', `${path} ${what}: ${(error as Error).message}`)
  dhcp.store = {
    read() {
      try {
        return parseKeptLease(readFileSync(path, 'utf8'), runtime.wallMs())
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') warn('is ignored', error)
        return null
      }
    },
    write(lease) {
      try {
        if (lease === null) return rmSync(path, { force: true })
        const text = JSON.stringify({ version: 1, grantedMs: runtime.wallMs(), lease })
        replaceFile(path, `${text}\n`)
      } catch (error) {
        warn('cannot be written', error)
      }
    },
  }
}
