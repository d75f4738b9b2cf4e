/** Puts the exports of a user's file on the two stacks of a benchmark. */
import {
  addressesOfEnd,
  addressOption,
  openTrialLink,
  optionsOfEnds,
  type TrialEnds,
} from '../../../node/links/trial-link.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { replacementBy } from '../../../stack/inet/custom/replacement.ts'
import type { InetStack } from '../../../stack/inet/stack.ts'
import { setListenDriver } from '../../../stack/socket/listen-driver.ts'
import { type AnyDriver, type AnyModule, isDriver } from '../../../stack/streams/module.ts'
import type { Stream } from '../../../stack/streams/stream.ts'
import { isProtocol, protocolHosts, type Replacements } from '../../../stack/transport/custom.ts'
import { COMPARISONS, detectUserCodeKind, IN_A_LAB, type UserCodeKind } from '../copies/user-code-kind.ts'
import { SERVED_PORTS } from './services.ts'

export interface UserPush {
  readonly info: AnyModule
  readonly options: unknown
}

/** What a user's file adds to a stack. */
export interface UserCode {
  readonly pushes: readonly UserPush[]
  /** The name of the protocol that carries the sockets. */
  readonly protocol?: string
  readonly replace?: Replacements | undefined
  /** Puts the link below IP, with the user's tunnel or protocol. @param end - 0 for the measured stack, 1 for its peer */
  attach?(stack: InetStack, link: Stream, name: string, address: string, end: number): void
  close?(): void
}

const defaultAddresses = (end: number): [string, string] => [`192.0.2.${end + 1}`, `2001:db8::${end + 1}`]

/** Without `ends`, the second end's `remote` and `local` are those of the first, exchanged. */
function tunnelEnds(ends: TrialEnds, name: string): [unknown, unknown] {
  if (ends.ends !== undefined) return optionsOfEnds(ends)
  const { open } = ends
  const [remote, local] = [addressOption(open, 'remote'), addressOption(open, 'local')]
  if (remote === null)
    throw new StackError('ERR_BAD_CONFIG', `the two ends of ${name} cannot find each other`, {
      hint: `give a tunnel the option remote=192.0.2.2, or "ends" in its export "compliance". If it is no tunnel, ${IN_A_LAB}`,
    })
  const family = remote.includes(':') ? 1 : 0
  if (local === null && remote === defaultAddresses(0)[family])
    return [open, { ...(open as object), remote: defaultAddresses(1)[family] }].reverse() as [
      unknown,
      unknown,
    ]
  const back = local ?? defaultAddresses(0)[family]
  return [open, { ...(open as object), remote: back, ...(local !== null && { local: remote }) }]
}

/** @param given - options, which are added to or replace those that the file's tests use */
export async function loadUserCode(
  file: string,
  given?: unknown,
): Promise<UserCode & { kind: UserCodeKind; comparison?: string }> {
  const { loadModuleFile } = await import('../../../node/modules/module-loader.ts')
  const { modules, exported } = await loadModuleFile(file)
  const { kind, carrier } = detectUserCodeKind(
    file,
    modules.toSorted((a, b) => Number(b === exported['default']) - Number(a === exported['default'])),
  )
  const compliance = (exported['compliance'] ?? {}) as TrialEnds & { ethernet?: boolean }
  if (carrier === null || kind === 'modules') {
    const pushed = modules.filter(info => !isDriver(info))
    return { kind, pushes: pushed.map(info => ({ info, options: given ?? compliance.open })) }
  }
  const ends = {
    ...compliance,
    ...(given !== undefined && { open: { ...(compliance.open as object), ...given } }),
  }
  const options = kind === 'tunnel' ? tunnelEnds(ends, carrier.name) : optionsOfEnds(ends)
  const tunnels: { close(): void }[] = []
  const attach = (stack: InetStack, wire: Stream, name: string, address: string, end: number): void => {
    const { runtime } = stack
    const addresses = [`${address}/24`]
    const [v4, v6] = addressesOfEnd(defaultAddresses(end), options[end], options[1 - end])
    stack.attachLink(wire, { name, addresses: kind === 'tunnel' ? [`${v4}/32`, `${v6}/128`] : addresses })
    for (const info of modules)
      if (isProtocol(info)) info.install(runtime, { options: info === carrier ? options[end] : undefined })
    if (kind === 'tunnel') {
      stack.addRoute({ prefix: 'default', interface: name })
      const config = {
        name: 'tunnel0',
        options: options[end],
        ethernet: compliance.ethernet ?? false,
        addresses,
      }
      const link = openTrialLink(runtime, carrier as AnyDriver, config)
      tunnels.push(link)
      stack.attachLink(link.stream, { name: config.name, addresses })
    } else if (kind === 'transport') {
      const driver = protocolHosts.get(runtime)!.installed.get(carrier.name)!.driver!
      for (const port of SERVED_PORTS) setListenDriver(runtime, 'tcp', port, { driver, address })
    }
  }
  return {
    kind,
    comparison: `${COMPARISONS[kind](carrier.name)} The figures include both nodes.`,
    pushes: [],
    attach,
    close: () => tunnels.forEach(link => void link.close()),
    ...(isProtocol(carrier) && {
      protocol: carrier.name,
      replace: replacementBy(Reflect.get(carrier, 'definition') as never),
    }),
  }
}
