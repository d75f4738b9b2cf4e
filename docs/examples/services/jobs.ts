// A replicated job queue. A job that its worker does not finish in time goes to another one, and nobody polls.
import { defineStateMachine, type StateMachineClient, Table } from 'putnext/state-machine'

export interface Job {
  readonly id: number
  readonly body: string
  tries: number
}

const jobs = defineStateMachine({
  name: 'job-queue',
  initial: () => ({ lastId: 0, ready: new Table<number, Job>(), taken: new Table<number, Job>() }),
  commands: {
    submit(state, body: string) {
      state.ready.set(++state.lastId, { id: state.lastId, body, tries: 0 })
      return state.lastId
    },
    /** Hides the oldest job from other workers for `forMs`. */
    take({ ready, taken }, forMs: number, { schedule }) {
      const [job] = ready.values()
      if (job === undefined) return null
      job.tries++
      ready.delete(job.id)
      taken.set(job.id, job)
      schedule('release', job.id, { afterMs: forMs })
      return job
    },
    release({ ready, taken }, id: number) {
      const job = taken.get(id)
      if (job === undefined) return
      taken.delete(id)
      ready.set(id, job)
    },
    done: ({ ready, taken }, id: number) => taken.delete(id) || ready.delete(id),
  },
  queries: {
    hasWork: state => state.ready.size > 0,
    left: state => state.ready.size + state.taken.size,
  },
})
export default jobs

/** Does jobs until a call fails, as it does when the client is closed. */
export async function work(
  queue: StateMachineClient<typeof jobs>,
  run: (job: Job) => Promise<void>,
): Promise<never> {
  for (;;) {
    await queue.hasWork(undefined, { changedFrom: false })
    const job = await queue.take(10_000)
    if (job === null) continue
    await run(job)
    await queue.done(job.id)
  }
}

/** The arguments for `putnext module check`. Only `schedule` calls `release`. */
export const calls = { submit: () => 'mail', take: () => 500, release: null, done: () => 1 }
