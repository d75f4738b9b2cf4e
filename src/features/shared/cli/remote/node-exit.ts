/** Lets commands that run until Ctrl-C detect that their node is gone. A quick restart does not count. */
import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import type { ControlClient } from '../../../../node/control/client.ts'
import { StackError } from '../../../../stack/base/errors.ts'

const POLL_MS = 500
/** Time in ms after which a node counts as gone. Its registrations expire after the same time. */
const DOWN_MS = 10_000

/**
 * Returns a signal that is aborted when the node is gone for good: its lab went down, or it was not restarted.
 * @param enough - stops watching the node
 */
export function nodeExitSignal(client: ControlClient, enough: AbortSignal): AbortSignal {
  const { path } = client
  const exited = new AbortController()
  let seenAt = performance.now()
  const poll = async (): Promise<void> => {
    if (await client.isRunning()) seenAt = performance.now()
    else if (!existsSync(dirname(path)) || performance.now() - seenAt >= DOWN_MS)
      exited.abort(new StackError('ERR_NOT_FOUND', `the node at ${path} has ended`))
  }
  const pollTimer = setInterval(() => void poll(), POLL_MS)
  for (const end of [enough, exited.signal])
    end.addEventListener('abort', () => clearInterval(pollTimer), { once: true })
  return exited.signal
}
