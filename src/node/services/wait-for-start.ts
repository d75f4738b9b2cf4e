import { unlessAborted } from '../../stack/base/delay.ts'
import type { ServiceContext } from './declaration.ts'

/** Keeps the process alive during a start, which may wait for a store, until the node's start is given up. */
export async function waitForStart<T>(
  start: () => Promise<T>,
  { host, startSignal }: ServiceContext,
): Promise<T> {
  startSignal?.throwIfAborted()
  host.keepalive?.ref()
  try {
    return await unlessAborted(start(), startSignal)
  } finally {
    host.keepalive?.unref()
  }
}
