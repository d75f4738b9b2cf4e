/// <reference types="node" preserve="true" />
/**
 * `putnext/gateway` gives child processes a network that you control. It needs Linux, user namespaces and
 * `/dev/net/tun`. See docs/guides/exec.md.
 */

import type {
  GuestNetwork as CoreNetwork,
  GuestNetworkOptions,
} from '../node/gateway/network/start-network.ts'
import * as network from '../node/gateway/network/start-network.ts'
import { LIBRARY_FEATURES, type Node } from './node-class.ts'

export type { FailedModule } from '../node/base/failed-module.ts'
export type { GatewayCall } from '../node/gateway/decide.ts'
export type { GatewayFault } from '../node/gateway/faults/fault-options.ts'
export type { NetworkRunOptions, NetworkRunResult } from '../node/gateway/network/run.ts'
export type { GuestNetworkOptions } from '../node/gateway/network/start-network.ts'
export type { PublishedPort } from '../node/gateway/relay/published-port.ts'
export type { ConnectAnswer, ConnectFunction, GatewayLimits, NamedFlow } from '../node/gateway/types.ts'
export type { GuestExit, GuestProgram } from '../stack/host/guest/guest.ts'

/**
 * An isolated network in which unmodified programs run. All their traffic passes through a gateway, which can allow,
 * refuse or mock it. {@link startNetwork} returns one.
 *
 * A module's failure is a process warning, and makes `close()` reject. If the failure is intended, call
 * `node.dismissFailures()` first. `close()` also emits the verdict's deviations as process warnings, with the code
 * `PUTNEXT_DEVIATION`.
 */
declare class GuestNetwork extends CoreNetwork {
  /**
   * The node that runs the gateway. `node.status().gateway` has the gateway's counters. The node has 256 MiB of packet
   * memory, and its device queues 16,384 packets. Do not give it a default route, because it accepts the programs'
   * packets only for addresses to which it has no route. Its listeners receive only connections to its own addresses.
   */
  readonly node: Node
}

export type { GuestNetwork }

/**
 * Starts an isolated network in which you can run unmodified programs, and allow, refuse, mock or impair their traffic.
 *
 * The network keeps your process alive only while a program is running. A fake `Date` is allowed.
 *
 * The call fails after `process.seteuid()`, so use `process.setuid()`. A program differs from one on the host as
 * docs/guides/exec.md says, and in these small ways:
 *
 * - It has a second interface, `unused0`, which carries no traffic. Without it, Chromium would report that it is
 *   offline. Its address is `fe80::1`, or that of `tun0` on a kernel without IPv6.
 * - Its `/etc/resolv.conf` is private. If the host replaces its file, the program sees the new file for a moment. If
 *   the host has no such file, the program cannot create entries in `/etc`.
 * - Its `/etc/hosts` is a copy from the start if you use `connect` and the file gives several names to one external
 *   address. Only the first name keeps the address there, but `connect` still receives the real address.
 * - If `/etc/hosts` maps the machine's name to an address of the host, the name resolves to the guest first.
 * - ssh gets read-only copies of the root-owned files that its default configuration includes, at most 256 files of
 *   1 MiB each.
 *
 * A process named `guest-holder` keeps the namespaces open, and each program's parent is a `guest-keeper`. When the
 * network ends, even by SIGKILL, they kill all descendants and remove the temporary files. SIGKILL to a `guest-keeper`
 * kills only its program. SIGKILL to the whole process group leaves the temporary files if no program is running.
 * @throws StackError for invalid options, if fake timers are on, or if the system does not allow user namespaces or TUN
 * devices; nothing stays open then
 * @example
 * ```js
 * import { createServer } from 'node:http'
 * import { startNetwork } from 'putnext/gateway'
 *
 * const mock = createServer((request, response) => response.end(`mock of ${request.url}`))
 * const network = await startNetwork({ connect: ({ name }) => (name === 'api.example' ? mock : 'refuse') })
 * const { status, stdout } = await network.run('curl', ['--noproxy', '*', 'https://api.example/v1'])
 * console.log(status, stdout)
 * await network.close()
 * ```
 * Output:
 * ```text
 * 0 mock of /v1
 * ```
 */
export function startNetwork(options: GuestNetworkOptions = {}): Promise<GuestNetwork> {
  return network.startNetwork(LIBRARY_FEATURES, options) as Promise<GuestNetwork>
}
