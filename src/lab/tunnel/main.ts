/**
 * The relay process, which carries the links between this machine and the lab's other machines. Its parent sends the
 * settings over Node's IPC channel. On its Unix socket, it answers the requests of `../netns/relay.ts`.
 */
import { once } from 'node:events'
import { errorResponse, readText, sendJson } from '../../node/control/control.ts'
import type { Features } from '../../node/features.ts'
import { tuneCompiler } from '../../node/loop/tune-v8.ts'
import { parseJson } from '../../stack/base/text/json.ts'
import { createServer } from '../../stack/host/node-http.ts'
import { loadShim } from '../../stack/host/shim.ts'
import { listenOnSocket } from '../../stack/host/socket-file.ts'
import { linkFaults } from '../netns/link-faults.ts'
import { type RelaySettings, relaySocket } from '../netns/relay.ts'
import { RunningLab } from '../netns/running-lab.ts'
import { TunnelRelay } from './relay.ts'

async function serve(lab: RunningLab, relay: TunnelRelay): Promise<void> {
  const handle = (path: string | undefined, body: string): unknown => {
    if (path === '/probe') return relay.probe((parseJson(body) as { timeoutMs: number }).timeoutMs)
    if (path !== '/update') return relay.read()
    relay.update(linkFaults(lab.summary()).partition)
    return {}
  }
  const server = createServer(async (request, response) => {
    try {
      sendJson(response, 200, await handle(request.url, await readText(request)))
    } catch (error) {
      const { status, document } = errorResponse(error)
      sendJson(response, status, document)
    }
  })
  await listenOnSocket(server, relaySocket(lab.directory))
}

function fail(error: unknown): never {
  const { message, hint } = error as Error & { hint?: string }
  console.error(hint === undefined ? message : `${message}; ${hint}`)
  process.exit(1)
}

export async function runRelay(features: Features, name: string, state: string): Promise<void> {
  const [settings] = (await once(process, 'message')) as [RelaySettings]
  try {
    const lab = new RunningLab(features, name, loadShim(), state, true)
    await serve(lab, new TunnelRelay(lab, settings, fail))
    tuneCompiler()
    process.send!('ready')
  } catch (error) {
    fail(error)
  }
}
