import type { ServiceContext } from './declaration.ts'

/** Keeps the process alive during a start, which may wait for a store, until the node's start is given up. */
export async function waitForStart<T>(
  start: () => Promise<T>,
  { host, startSignal }: ServiceContext,
): Promise<T> {
  startSignal?.throwIfAborted()
  let giveUp = (): void => {}
  host.keepalive?.ref()
  try {
    return await new Promise((resolve, reject) => {
      giveUp = () => reject(startSignal?.reason)
      startSignal?.addEventListener('abort', giveUp)
      start().then(resolve, reject)
    })
  } finally {
    startSignal?.removeEventListener('abort', giveUp)
    host.keepalive?.unref()
  }
}
