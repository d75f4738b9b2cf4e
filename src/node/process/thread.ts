/** The entry of the thread of each processor but the first. It runs a `Node` without the parts that must be one. */

import { parentPort, workerData } from 'node:worker_threads'
import { serializeError } from '../../stack/base/serialized-error.ts'
import { UncaughtListener } from '../../stack/host/process/uncaught.ts'
import { mapSharedMemory } from '../../stack/host/shared-memory.ts'
import type { MailMemory } from '../../stack/inet/share/mail.ts'
import { deliverBeforeExit } from '../../stack/socket/program-hold.ts'
import { EventLog } from '../base/event-log.ts'
import type { Features } from '../features.ts'
import { MEMORY_BYTES } from '../guard/plan.ts'
import { SharedConnections } from '../guard/shared-connections.ts'
import { blameModules } from '../modules/stray-faults.ts'
import { Node } from '../node.ts'
import { exposeDescriptors, hideThread, runExitListeners } from '../processors/as-process.ts'
import { servePrograms } from '../processors/program-tasks.ts'
import {
  ADD_LINK,
  CLOSE_SERVICES,
  COPY_TABLES,
  DELIVER,
  END,
  GUARD,
  JOIN_GROUPS,
  LOG,
  REMOVE_LINK,
  replicate,
  SHARE,
  START,
  THROW,
  UNTIL_DRAINED,
} from '../processors/stack-tasks.ts'
import { ProcessorGroup } from '../tasks/group.ts'
import { SharedState } from '../tasks/shared-state.ts'

/** Events that each processor has, and that the first one's stand for. */
const LOGGED_ONCE = ['node.started', 'node.closed', 'ip.link', 'tun.gone', 'code.verified']
/** Most events, and most uncaught errors, that wait for the first processor. Further ones are left out. */
const WAITING_MAX = 512

const { index, count } = workerData as { index: number; count: number }
const group = new ProcessorGroup(count, index)
group.connect(0, parentPort!)
hideThread()
exposeDescriptors()
// Until the first processor ends this thread.
const alive = setInterval(() => {}, 2 ** 31 - 1)

let errorsWaiting = 0
new UncaughtListener((error, isRejection) => {
  if (blameModules(error, isRejection) || errorsWaiting === WAITING_MAX) return true
  // The process decides, as with one processor. If it goes on or closes the node, it needs this thread.
  errorsWaiting++
  void group.call(0, THROW, { error: serializeError(error), isRejection }).finally(() => errorsWaiting--)
  return true
})

const events = new EventLog()
let eventsWaiting = 0
events.listen(({ level, name, text }) => {
  if (LOGGED_ONCE.includes(name) || eventsWaiting === WAITING_MAX) return
  eventsWaiting++
  void group.call(0, LOG, { level, name, text }).finally(() => eventsWaiting--)
})

group.handle(SHARE, numbers => {
  group.shared = new SharedState(numbers, index)
})

export function runProcessor(features: Features): void {
  group.handle(START, async ({ config, directory, mail }) => {
    await Node.open(features, config, {
      directory,
      events,
      follows: node => joinFirstProcessor(node, mail),
    })
  })
}

async function joinFirstProcessor(node: Node, mail: MailMemory): Promise<void> {
  const { loop, network } = node
  node.processors = group
  servePrograms(node)
  const { tables, poll } = await network.share!(mail, index)
  loop.pollers.add(poll)
  replicate(
    tables,
    () => tables.groups(),
    members => {
      group
        .call(0, JOIN_GROUPS, members)
        .catch((error: Error) => events.add('error', 'processor.failed', error.message))
    },
  )
  group.handle(ADD_LINK, ({ link, descriptor }) => node.addLink(link, descriptor))
  group.handle(REMOVE_LINK, ({ name, closed }) => {
    try {
      node.removeLink(name)
    } finally {
      Atomics.store(closed, 0, 1)
      Atomics.notify(closed, 0)
    }
  })
  group.handle(COPY_TABLES, owned => tables.copy(owned))
  group.handle(GUARD, fd => {
    const memory = mapSharedMemory(loop.shim!, fd, MEMORY_BYTES)
    loop.shim!.fdClose(fd)
    network.mirrorTo!(new SharedConnections(memory, node.runtime.identity.int32()), () => {})
  })
  group.handle(UNTIL_DRAINED, untilDrained)
  group.handle(CLOSE_SERVICES, () => node.services.close())
  group.handle(DELIVER, async () => {
    node.ipc?.stopAccepting()
    for (const pause of node.deliver()) await pause
  })
  group.handle(END, delivers => (delivers ? node.close().finally(runExitListeners) : node.kill()))
}

/** The node's own check comes before this one, so its connections have delivered their data by then. */
function untilDrained(): Promise<void> {
  alive.unref()
  return new Promise(resolve => {
    const forget = deliverBeforeExit(() => {
      forget()
      alive.ref()
      resolve()
      return false
    })
  })
}
