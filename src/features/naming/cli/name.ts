/** `putnext name list`, `find` and `watch`. */

import { anyAborted } from '../../../stack/base/abort.ts'
import { StackError } from '../../../stack/base/errors.ts'
import type { CommandRun, Invocation } from '../../../tools/cli/command.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { healthText } from '../../shared/cli/health-text.ts'
import { whenGone } from '../../shared/cli/remote/node-gone.ts'
import { findSoon } from '../../shared/cli/remote/starting-node.ts'
import { Book, PREFIX } from '../service/book.ts'
import { checkLabel, type Instance } from '../service/instance.ts'
import { namesStore, openNames } from './name-store.ts'

async function bookOf(invocation: Invocation): Promise<Book> {
  const book = new Book()
  const { revision, range } = await (await namesStore(invocation)).look({
    key: PREFIX,
    end: `${PREFIX.slice(0, -1)}0`,
  })
  book.load(range.values, revision)
  return book
}

const asDocument = (instance: Instance): object => ({ ...instance, number: `${instance.number}` })

function lineOf(instance: Instance): string {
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
  const { services } = await bookOf(invocation)
  const all = [...services.keys()].sort().flatMap(service => services.get(service)!)
  invocation.out.report(all.map(asDocument), all.map(lineOf).join('\n') || 'no services')
}

export const nameFind: CommandRun = async invocation => {
  const service = invocation.args.required('SERVICE')
  checkLabel(service, 'a service')
  const { uptimeSeconds } = await nodeClient(invocation).status()
  const instances = await findSoon({ uptimeSeconds, signal: invocation.signal }, async () => {
    const found = (await bookOf(invocation)).of(service)
    if (found.length > 0) return found
    throw new StackError('ERR_NOT_FOUND', `there is no service ${service}`, {
      hint: `"putnext name list ${invocation.args.required('NODE')}" lists all`,
    })
  })
  invocation.out.report(instances.map(asDocument), instances.map(lineOf).join('\n'))
}

export const nameWatch: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const service = args.required('SERVICE')
  checkLabel(service, 'a service')
  // Query once to fail fast if there is no store. A watch would wait for it.
  await bookOf(invocation)
  const names = await openNames(invocation, { onEvent: (_, __, text) => out.note(text) })
  names.watch(service, instances =>
    out.record(instances.map(asDocument), instances.map(lineOf).join('\n') || `no ${service}`),
  )
  const gone = whenGone(nodeClient(invocation), signal)
  await anyAborted(signal, gone)
  await names.close()
  if (!signal.aborted) gone.throwIfAborted()
}
