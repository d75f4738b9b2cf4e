/** Finds keys of `autopush` that name no driver. Their modules, which may be filters, would never be pushed. */
import { StackError } from '../../stack/base/errors.ts'
import { nearest } from '../../stack/base/text/did-you-mean.ts'
import { noConnections } from '../../stack/streams/autopush-port.ts'
import { isDriver } from '../../stack/streams/module.ts'
import type { AutopushSpec } from '../../stack/streams/registry.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { isProtocol } from '../../stack/transport/custom.ts'

/** A node registers some of these only when a link needs them. */
const BUILT_IN = ['tun', 'tap', 'ethernet', 'wire', 'wireguard', 'tcp', 'udp', 'icmp']

/** A module has no streams of its own, nor has a protocol without connections or sockets. */
function hasStreams({ registry }: Runtime, name: string): boolean {
  if (!registry.has(name)) return false
  const info = registry.find(name)
  if (!isProtocol(info)) return isDriver(info)
  const { headerBytes, sockets } = info.definition as { headerBytes?: number; sockets?: object }
  return headerBytes !== undefined || sockets !== undefined
}

function lacksConnections({ registry }: Runtime, name: string): boolean {
  if (name === 'tcp' || !registry.has(name)) return false
  const info = registry.find(name)
  return !isProtocol(info) || (info.definition as { headerBytes?: number }).headerBytes === undefined
}

/**
 * Call it after the node's files are loaded. A program may still bring a driver of its own later, so only a misspelling
 * is refused.
 * @throws StackError `ERR_BAD_CONFIG`
 */
export function checkAutopushDriver(runtime: Runtime, driver: string, specs: readonly AutopushSpec[]): void {
  if (specs.some(({ port }) => port !== undefined) && lacksConnections(runtime, driver))
    throw new StackError('ERR_BAD_CONFIG', `autopush.${driver}: ${noConnections(driver)}`)
  if (BUILT_IN.includes(driver) || hasStreams(runtime, driver)) return
  const text = `autopush: no driver is named "${driver}"`
  const near = nearest(driver, BUILT_IN)
  if (near !== null) throw new StackError('ERR_BAD_CONFIG', text, { hint: `did you mean "${near}"?` })
  const remedy = `write one of ${BUILT_IN.join(', ')}, or the name of a driver under "modules"`
  runtime.deviations.note({
    kind: 'skipped',
    place: `autopush.${driver}`,
    count: 1,
    unit: 'key',
    text: 'names no driver, so its modules are not pushed',
    remedy,
  })
  runtime.event('warn', 'module.unused', `${text}, so its modules are not pushed; ${remedy}`)
}
