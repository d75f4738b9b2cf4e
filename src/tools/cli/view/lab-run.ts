/** `putnext lab-run`: the process in which `view` runs a lab whose files it watches. It ends with its stdin. */
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { checkModuleFiles } from '../../../lab/file/module-files.ts'
import { checkOwnOptions } from '../../../lab/inspect/own-options.ts'
import type { Features } from '../../../node/features.ts'
import { hasCause, StackError } from '../../../stack/base/errors.ts'
import { endIfStalledOrphan } from '../../../stack/host/process/own-process.ts'
import type { RunMessage, RunOrder } from '../../view/live/lab-process.ts'
import { startFeed } from '../../view/open-feed.ts'
import type { CommandRun } from '../command.ts'
import { UsageError } from '../exit-codes.ts'

/** Time between two heartbeats, in ms. */
const HEARTBEAT_MS = 200

const send = (update: RunMessage): Promise<unknown> => new Promise(done => process.send!(update, done))

/** A stack knows only the names of its modules. The check of the lab's files also says which file defines which. */
async function explainError(features: Features, error: unknown, { topology }: RunOrder): Promise<unknown> {
  const isNotFound = (one: unknown): boolean => one instanceof StackError && one.code === 'ERR_NOT_FOUND'
  if (!hasCause(error, isNotFound)) return error
  const found = await checkModuleFiles(features, topology, topology.nodes).catch((thrown: unknown) => thrown)
  return isNotFound(found) ? found : error
}

export const labRun: CommandRun = async ({ host, signal }) => {
  if (process.send === undefined)
    throw new UsageError('only "putnext view" runs this command', 'use that one')
  // An orderly end would wait for connections to close, and delay the next run.
  const input = createInterface(process.stdin).on('close', () => process.exit())
  const order: RunOrder = JSON.parse((await once(input, 'line'))[0])
  // A module in an endless loop would keep this thread from seeing the end of stdin.
  await endIfStalledOrphan()
  const features = await host.features()
  try {
    const { file, topology, state, pace } = order
    await checkOwnOptions(features, file, topology)
    const feed = await startFeed(features, topology, {
      pace,
      state,
      say: text => void send({ type: 'say', text }),
    })
    const heartbeat = (): void => void send({ type: 'runs', pace: feed.controls!.abilities().pace })
    void feed.started!.then(() => {
      heartbeat()
      setInterval(heartbeat, HEARTBEAT_MS)
    })
    await feed.run(entries => void send({ type: 'entries', entries }), signal)
    await send({ type: 'down' })
  } catch (error) {
    const { startDiagnostic } = await import('../../view/live/diagnostics.ts')
    await send({
      type: 'mistake',
      mistake: startDiagnostic(await explainError(features, error, order), order.files),
    })
  }
  process.exit()
}
