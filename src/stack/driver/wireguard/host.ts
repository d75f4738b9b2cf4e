/** Gives a WireGuard link this host's sockets, resolver and random numbers. */
import { randomBytes } from 'node:crypto'
import { lookup } from 'node:dns'
import type { Shim } from '../../host/shim.ts'
import type { TunnelHost } from './carrier.ts'
import { hasNativePath, nativeCipher } from './native.ts'
import { PerAddressCarrier } from './per-address-carrier.ts'
import { PortableCarrier, portableCipher } from './portable.ts'

/**
 * Takes the fast way if the shim has it.
 * @param arenaId - the shim's number of the stack's arena
 * @param run - runs a turn of the stack
 */
export function tunnelHost(shim: Shim | null, arenaId: number, run: () => void): TunnelHost {
  const way: Pick<TunnelHost, 'kind' | 'cipher' | 'listen'> = hasNativePath(shim)
    ? {
        kind: 'native',
        cipher: nativeCipher(shim),
        listen: (port, events) => new PerAddressCarrier(shim, arenaId, port, events),
      }
    : {
        kind: 'portable',
        cipher: portableCipher,
        listen: (port, events) => new PortableCarrier(port, events),
      }
  return {
    ...way,
    lookup: (name, done) =>
      void lookup(name, { all: true }, (error, found) => done(error ?? found.map(({ address }) => address))),
    random: bytes => randomBytes(bytes),
    run,
  }
}
