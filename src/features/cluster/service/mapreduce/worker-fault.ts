/** A task failed because of its worker, such as a full scratch disk. The failure does not use one of the task's tries. */
export class WorkerTrouble extends Error {
  override readonly name = 'WorkerTrouble'

  constructor(cause: unknown) {
    super(cause instanceof Error ? cause.message : String(cause), { cause })
  }
}
