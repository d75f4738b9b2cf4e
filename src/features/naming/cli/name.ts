/** `putnext name list`, `find` and `watch`. */

import { anyAborted } from '../../../stack/base/delay.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { CommandRun, Invocation } from '../../../tools/cli/command.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { healthText } from '../../shared/cli/health-text.ts'
import { nodeExitSignal } from '../../shared/cli/remote/node-exit.ts'
import { retryDuringStartup } from '../../shared/cli/remote/starting-node.ts'
import { checkLabel, type Instance } from '../service/instance.ts'
import { PREFIX, ServiceRegistry } from '../service/registry.ts'
import { namesStore, openNames } from './name-store.ts'

async function loadRegistry(invocation: Invocation): Promise<ServiceRegistry> {
  const registry = new ServiceRegistry()
  const { revision, range } = await (await namesStore(invocation)).look({
    key: PREFIX,
    end: `${PREFIX.slice(0, -1)}0`,
  })
  registry.load(range.values, revision)
  return registry
}

const asDocument = (instance: Instance): object => ({ ...instance, number: `${instance.number}` })

function formatInstance(instance: Instance): string {
  const { service, name, addresses, port, protocol, health, weight, priority, text } = instance
  const more = [
    ...(weight === 1 ? [] : [`weight ${weight}`]),
    ...(priority === 0 ? [] : [`priority ${priority}`]),
    ...Object.entries(text).map(([key, value]) => `${key}=${value}`),
  ]
  return [
    `${service}/${name}`,
    healthText(health),
    `${addresses.join(' ')} port ${port}/${protocol}`,
    ...more,
  ].join(', ')
}

export const nameList: CommandRun = async invocation => {
  const { services } = await loadRegistry(invocation)
  const all = [...services.keys()].sort().flatMap(service => services.get(service)!)
  invocation.out.report(all.map(asDocument), all.map(formatInstance).join('\n') || 'no services')
}

export const nameFind: CommandRun = async invocation => {
  const service = invocation.args.required('SERVICE')
  checkLabel(service, 'a service')
  const { uptimeSeconds } = await nodeClient(invocation).status()
  const instances = await retryDuringStartup({ uptimeSeconds, signal: invocation.signal }, async () => {
    const found = (await loadRegistry(invocation)).instancesOf(service)
    if (found.length > 0) return found
    throw new StackError('ERR_NOT_FOUND', `there is no service ${service}`, {
      hint: `"putnext name list ${invocation.args.required('NODE')}" lists all`,
    })
  })
  invocation.out.report(instances.map(asDocument), instances.map(formatInstance).join('\n'))
}

export const nameWatch: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const service = args.required('SERVICE')
  checkLabel(service, 'a service')
  // Query once to fail fast if there is no store. A watch would wait for it.
  await loadRegistry(invocation)
  const names = await openNames(invocation, { onEvent: (_, __, text) => out.note(text) })
  names.watch(service, instances =>
    out.record(instances.map(asDocument), instances.map(formatInstance).join('\n') || `no ${service}`),
  )
  const disconnected = nodeExitSignal(nodeClient(invocation), signal)
  await anyAborted(signal, disconnected)
  await names.close()
  if (!signal.aborted) disconnected.throwIfAborted()
}
