/** A clock shared by all processes on this machine. */
import { tryShim } from './shim.ts'

const shim = tryShim()

/** Current time in microseconds. With the native shim, it includes time that the machine was suspended. */
export const sharedNowUs = (): number =>
  shim === null ? Number(process.hrtime.bigint() / 1_000n) : shim.now()
