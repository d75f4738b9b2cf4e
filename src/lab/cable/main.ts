/**
 * The cable process: a node without links, which impairs and runs modules where no stack can.
 * On its second socket, POST updates the links, and every request returns their readings.
 *
 * It drives at most 16,384 devices. All links share 1 GiB for frames, or a quarter of the machine's memory if that is
 * less. It requires signed modules if the lab does. A link whose new module cannot start passes nothing until a later
 * change succeeds.
 */

import { validNodeConfig } from '../../node/config/semantic-checks.ts'
import { ControlPort, errorResponse, readText, sendJson } from '../../node/control/control.ts'
import type { Features } from '../../node/features.ts'
import { tuneCompiler } from '../../node/loop/tune-v8.ts'
import { blameModules } from '../../node/modules/stray-faults.ts'
import { Node } from '../../node/node.ts'
import { Semaphore } from '../../stack/base/delay.ts'
import { seedOf } from '../../stack/base/prng.ts'
import { parseJson } from '../../stack/base/text/json.ts'
import { createServer } from '../../stack/host/node-http.ts'
import { memoryLimitBytes } from '../../stack/host/process/resource-limits.ts'
import { UncaughtListener } from '../../stack/host/process/uncaught.ts'
import { loadShim } from '../../stack/host/shim.ts'
import { listenOnSocket } from '../../stack/host/socket-file.ts'
import { shortenSlice } from '../../stack/machine/precise-alarm.ts'
import { loadLinkTiming } from '../../stack/module/impair/load-timing.ts'
import { modulesConfig } from '../file/node-file.ts'
import { type CableRequest, cableSocket, WITH_FLOWS } from '../netns/cable.ts'
import { RunningLab } from '../netns/running-lab.ts'
import { recordOf } from '../state/marks.ts'
import { FABRIC } from '../topology/topology.ts'
import { Cables } from './cables.ts'

/** Memory for the frames on all links, in bytes. Only the part that was ever in use is resident. */
const ARENA_BYTES = Math.min(2 ** 30, Math.floor(memoryLimitBytes() / 4))

export async function runCable(features: Features, name: string, state: string): Promise<void> {
  const openLab = (): RunningLab => new RunningLab(features, name, loadShim(), state, true)
  const lab = openLab()
  const { seed, code, machines } = lab.topology

  new UncaughtListener(blameModules).onUnknown = error => {
    console.error(error)
    process.exit(1)
  }
  const node = await Node.open(
    features,
    validNodeConfig(features, {
      version: 1,
      name: FABRIC,
      // Users' modules on two machines must not draw the same numbers.
      seed: seedOf(seed, `${FABRIC} ${machines?.here ?? 0}`),
      arena: { size: ARENA_BYTES },
      ...modulesConfig(code ?? {}),
      ...(code?.verify && { verify: true }),
    })!,
  )
  node.events.listen(({ time, level, name, text }) => console.error(`${time} ${level} ${name}: ${text}`))
  // Each packet on a link has its own alarm, and a lab has two devices for each link.
  node.loop.readsBeforeTimers = false
  const paceWatch = node.loop.paceWatch!
  paceWatch.board = { path: lab.directory.loadBoard, name: 'the cable process', onlyForwards: true }
  paceWatch.enableConstantHeartbeat()
  shortenSlice(lab.site.shim)
  await Promise.all([loadLinkTiming(), paceWatch.loadRateWatch()])
  tuneCompiler()
  const cables = new Cables(node)
  const turns = new Semaphore(1)
  const server = createServer(async (request, response) => {
    try {
      const text = await readText(request)
      const asked = text === '' ? null : (parseJson(text) as CableRequest)
      if (asked !== null && 'link' in asked) await turns.take(() => cables.update(openLab(), asked.link))
      else if (asked !== null) cables.restartTrace(asked.restartTrace, asked.senders)
      sendJson(response, 200, cables.read(request.url === WITH_FLOWS))
    } catch (error) {
      const { status, document } = errorResponse(error)
      sendJson(response, status, document)
    }
  })
  // If two commands start a cable at once, the second one ends here.
  await listenOnSocket(server, cableSocket(lab.directory))
  await ControlPort.open(node, { path: lab.directory.socket(FABRIC), onShutdown: () => process.exit() })
  lab.record({ kind: 'cable', ...recordOf(process.pid)!, code })
}
