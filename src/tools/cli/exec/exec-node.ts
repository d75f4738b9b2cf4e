/** The node of `putnext exec`, and the options that only a node can check. */

import * as v from 'valibot'
import { EventLog } from '../../../node/base/event-log.ts'
import { isFaultPolicy } from '../../../node/base/fault-policy.ts'
import { resolveNode } from '../../../node/base/find-node.ts'
import { readFaultEvents } from '../../../node/gateway/faults/fault-events.ts'
import type { GuestNode } from '../../../node/gateway/network/guest-node.ts'
import { LIMIT_SCHEMAS } from '../../../node/gateway/network/network-options.ts'
import type { NetworkPlan, OpenNetwork } from '../../../node/gateway/network/open-network.ts'
import { tuneCompiler } from '../../../node/loop/tune-v8.ts'
import { blameModules } from '../../../node/modules/stray-faults.ts'
import { nodeName } from '../../../node/services/options.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { UncaughtListener } from '../../../stack/host/process/uncaught.ts'
import type { Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'
import type { Output } from '../output.ts'

export { nodeCode } from '../../../node/gateway/network/guest-node.ts'

async function readConnect(file: string): Promise<NetworkPlan['connect']> {
  const { importFile } = await import('../../../node/modules/module-loader.ts')
  const { path, exported } = await importFile(file, '.')
  const connect = (exported['connect'] ?? exported['default']) as NetworkPlan['connect']
  if (typeof connect === 'function') return connect
  throw new StackError('ERR_BAD_CONFIG', `${path} exports no function "connect"`, {
    hint: "write: export const connect = ({ name, address, port }) => 'pass'",
  })
}

async function readModule(text: string): Promise<unknown> {
  // A path may have spaces, so only those in front of KEY= divide.
  const [module, ...words] = text.trim().split(/\s+(?=[\w-]+=)/)
  if (words.length === 0) return module
  const { onFault, ...options } = (await import('../plumb/plumb.ts')).parseOptions(words).options!
  if (onFault === undefined) return { [module!]: options }
  if (!isFaultPolicy(onFault)) throw new UsageError(`--module ${module}: onFault must be remove or stop`)
  return { [module!]: words.length === 1 ? null : options, onFault }
}

function readLimit(text: string): [string, number] {
  const [, key = '', digits] = /^(\w+)=(\d+)$/.exec(text) ?? []
  const keys = Object.keys(LIMIT_SCHEMAS)
  if (!keys.includes(key))
    throw new UsageError(`--limit ${text}: no such limit`, `write KEY=NUMBER, with one of ${keys.join(', ')}`)
  const [issue] = v.safeParse(LIMIT_SCHEMAS[key]!, Number(digits)).issues ?? []
  if (issue !== undefined) throw new UsageError(`--limit ${text}: ${issue.message}`)
  return [key, Number(digits)]
}

export async function readNodeOptions({ args, host }: Invocation): Promise<NetworkPlan> {
  const [name, node, file, connect] = ['name', 'node', 'write', 'connect'].map(key => args.string(key))
  const [issue] = (name === undefined ? null : v.safeParse(nodeName, name).issues) ?? []
  if (issue !== undefined) throw new UsageError(`--name ${name}: ${issue.message}`)
  const modules = await Promise.all(args.strings('module').map(readModule))
  if (file !== undefined) modules.push({ capture: { file } })
  return {
    name,
    modules,
    timed: readFaultEvents(args.strings('event')),
    limits: Object.fromEntries(args.strings('limit').map(readLimit)),
    publish: args.strings('publish'),
    ...(node !== undefined && { through: resolveNode(node, host.env) }),
    ...(connect !== undefined && { connect: await readConnect(connect) }),
  }
}

/** The node's TCP talks only to the program, so its soft errors come from the user's own faults. */
export const isForUser = (level: string, name: string): boolean =>
  level === 'warn'
    ? name !== 'tcp.trouble'
    : ['gateway.refused', 'gateway.declined', 'gateway.waiting'].includes(name)

/** @param onCaptureFailure - gets the reason, also while the node closes */
export async function startNode(
  network: OpenNetwork,
  out: Output,
  onCaptureFailure: (text: string) => void,
): Promise<GuestNode> {
  const events = new EventLog()
  events.listen(({ level, name, text }) => {
    if (name === 'capture.sink-failed') onCaptureFailure(text)
    if (level === 'error') out.error({ code: name, message: text })
    else if (isForUser(level, name)) out.note(`putnext: ${text}`)
    else out.detail(`putnext: ${name}: ${text}`)
  })
  // Each failure is an event too, so it needs no warning of the process.
  const running = await network.startNode({ events, onError: () => {} })
  // As in any node, a module that throws from its own callback fails, and the others go on.
  new UncaughtListener(blameModules)
  for (const { address, port, protocol, to } of running.gateway.published)
    out.note(`putnext: port ${port}/${protocol} of ${address} is forwarded to the program's port ${to}`)
  tuneCompiler()
  return running
}
