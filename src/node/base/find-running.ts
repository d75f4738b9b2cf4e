/** Finds what a node runs of a user's definition. It goes by name, so an older import finds the version after a reload. */
import { StackError } from '../../stack/base/errors.ts'
import { kindOf, originOf } from '../../stack/checks/declaration.ts'
import type { AnyModule, ModuleInfo } from '../../stack/streams/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { protocolHosts } from '../../stack/transport/custom.ts'

/** The type of an instance's state, which `open` returns. */
export type ModuleState<Module> = '~state' extends keyof Module
  ? Exclude<Module['~state'], undefined>
  : Module extends ModuleInfo<infer Instance, infer _Former>
    ? Instance extends { state: infer State; packet: object; framed: boolean }
      ? State
      : Instance
    : never

const notRunning = (subject: string, hint: string): StackError =>
  new StackError('ERR_NOT_FOUND', `${subject} does not run on this node`, { hint })

export function runningProtocol(runtime: Runtime, protocol: AnyModule): unknown {
  if (kindOf(protocol) !== 'protocol')
    throw new StackError('ERR_BAD_ARGUMENT', 'protocol() needs the result of defineProtocol')
  const handlers = protocolHosts.get(runtime)?.installed.get(protocol.name)?.handlers
  if (!handlers)
    throw notRunning(
      `the protocol ${protocol.name}`,
      'list its file under "modules", and see "putnext plumb" for failures',
    )
  return handlers
}

export function runningStates(runtime: Runtime, module: AnyModule, link?: string): unknown[] {
  const kind = kindOf(module)
  if (!['plain', 'packet', 'connection', 'driver'].includes(kind!))
    throw new StackError('ERR_BAD_ARGUMENT', 'instances() needs a module or a driver')
  const { name } = module
  if (runtime.siblings !== null)
    throw new StackError('ERR_NOT_SUPPORTED', `${name}: instances() needs "processors: 1"`)
  runtime.deferred?.openAll()
  const states = [...runtime.streams]
    .filter(stream => stream.name === (link ?? stream.name))
    .flatMap(stream => [
      ...stream.instances().map(({ queue }) => queue),
      ...(stream.driver.name === name ? [stream.bottom] : []),
    ])
    // The stopper in the place of a failed instance has the same name, but no `keeper`.
    .filter(queue => queue.info.name === name && (queue.keeper ?? originOf(queue.info)))
    .map(({ info, state }) => (originOf(info) === undefined ? state : state.state))
  // Connections come and go.
  if (states.length > 0 || (kind === 'connection' && runtime.registry.has(name))) return states
  throw notRunning(
    link === undefined ? name : `${name} on ${link}`,
    'name it in a link, and see "putnext plumb" for failures',
  )
}
