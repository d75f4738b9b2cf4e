/** `putnext service`: services that run on one node out of several. */

import { tableText } from '../../../../stack/base/text/table.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { nodeClient } from '../../../../tools/cli/remote/node-target.ts'
import { namesCaller, namesStore } from '../../../naming/cli/name-store.ts'
import { toDnsLabel } from '../../../naming/service/start.ts'
import { followedStore } from '../../../shared/cli/remote/node-store.ts'
import { retryDuringStartup } from '../../../shared/cli/remote/starting-node.ts'
import { listServices, moveService, type ServiceView } from '../../service/moving/move.ts'

export const serviceList: CommandRun = async invocation => {
  const found = await listServices(await namesStore(invocation))
  invocation.out.report(
    found,
    found.length === 0
      ? 'no services'
      : tableText(found.map(serviceRow), invocation.out.columns, { hasHead: false }),
  )
}

function serviceRow({ name, node, candidates, troubles }: ServiceView): string[] {
  const others = candidates.filter(one => one !== node && troubles[one] === undefined)
  const failed = Object.entries(troubles).map(([one, problem]) => `${one} could not start it: ${problem}`)
  const more = [...(others.length === 0 ? [] : [`also possible: ${others.join(' ')}`]), ...failed]
  return [name, node === null ? 'does not run' : `runs on ${node}`, more.join('; ')]
}

export const serviceMove: CommandRun = async invocation => {
  const service = invocation.args.required('SERVICE')
  const { name, uptimeSeconds } = await nodeClient(invocation).status()
  const node = toDnsLabel(name)
  const store = followedStore(await namesCaller(invocation), invocation)
  const { out, signal } = invocation
  try {
    await retryDuringStartup({ uptimeSeconds, signal }, () => moveService(store, service, node))
  } catch (error) {
    if (signal.aborted)
      out.note(`the move of ${service} may go on: "putnext service list" shows where it runs`)
    throw error
  }
  out.report({ name: service, node }, `${service} runs on ${node}`)
}
