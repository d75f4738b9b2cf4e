/** The process of a lab's owner. A test's process has threads, so it cannot enter a user namespace itself. */
import { Socket } from 'node:net'
import type { Features } from '../../node/features.ts'
import { isInside, runInLab, runInNewUserNamespace } from '../netns/privileges.ts'
import { CHANNEL_DESCRIPTOR, IN_RUNNING_LAB, IN_USER_NAMESPACE } from './protocol.ts'

function onEndingSignal(listener: () => void): void {
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, listener)
}

/** @returns the exit code */
export async function runOwner(features: Features, [mode, lab]: readonly string[]): Promise<number> {
  // The reader of these may die at any time, and the lab must be removed then.
  for (const output of [process.stdout, process.stderr]) output.on('error', () => {})
  const controller = new AbortController()
  const inner =
    mode === IN_RUNNING_LAB
      ? runInLab(lab!, controller.signal, [CHANNEL_DESCRIPTOR])
      : mode === IN_USER_NAMESPACE && !isInside()
        ? runInNewUserNamespace(controller.signal, [CHANNEL_DESCRIPTOR])
        : null
  if (inner !== null) {
    onEndingSignal(() => controller.abort())
    return await inner
  }
  const server = new (await import('./server.ts')).OwnerServer(features)
  onEndingSignal(() => server.endLab())
  await server.serve(new Socket({ fd: CHANNEL_DESCRIPTOR }))
  return 0
}
