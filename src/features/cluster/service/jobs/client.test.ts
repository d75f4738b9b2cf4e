import { expect, it } from 'vitest'
import { RpcError } from '../../../../distributed/rpc/outcome.ts'
import type { RpcCaller } from '../../../../distributed/rpc/stub-types.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { Jobs } from './client.ts'
import { newJob } from './job.ts'
import type { Order } from './jobs-types.ts'
import { refusalFor } from './refusals.ts'

const known = { id: 1, job: newJob({ nodes: 1 } as Order, '', 1), waitsFor: 'its turn' }

/** A node that has job 1 and answers each change with `answer`. */
function clientOf(answer: () => unknown, connections?: () => number): Jobs {
  const call = async ({ name }: { name: string }): Promise<unknown> => {
    const survey = { jobs: [{ known, pasts: [] }], mayBeOld: false, unhealthy: [] }
    return name === 'JOBS_SURVEY_ONE' ? { isDone: true, survey } : answer()
  }
  return new Jobs({ call } as RpcCaller, undefined, false, connections)
}

const failing = (outcome: 'refused' | 'unknown') => () => {
  throw new RpcError(outcome, 'ERR_CONN_REFUSED', 'no answer')
}
const refusing = (mayHaveRun: boolean) => () =>
  refusalFor(new StackError('ERR_TIMED_OUT', 'no store', { mayHaveRun }))

it.each([
  ['a call that was not sent', failing('refused'), false],
  ['a call without an answer', failing('unknown'), true],
  ['a refusal of the store', refusing(false), false],
  ['a commit without an answer', refusing(true), true],
  [
    'a refusal with a marked code',
    () => ({ isDone: false, refusal: { code: 'ERR_TIMED_OUT?', message: '', hint: '' } }),
    true,
  ],
])('submit and cancel report the outcome of %s', async (_, answer, mayHaveRun) => {
  const error = await clientOf(answer)
    .submit(['true'], { key: 'backup/db' })
    .catch(thrown => thrown)
  expect([error.mayHaveRun, `${error.hint}`.includes('the key backup/db')]).toEqual([mayHaveRun, mayHaveRun])
  await expect(clientOf(answer).cancel(1)).rejects.toMatchObject({ mayHaveRun })
})

it('a refusal on a new connection leaves the outcome of the first copy unknown', async () => {
  let connections = 0
  const submitted = clientOf(refusing(false), () => connections++).submit(['true'])
  await expect(submitted).rejects.toMatchObject({ mayHaveRun: true })
})

it('a key that has no bytes is refused, since it would equal other keys', async () => {
  await expect(clientOf(refusing(false)).submit(['true'], { key: 'a\ud83d' })).rejects.toThrow(
    'half of a character',
  )
})

it('refuses a node that is too old to have a procedure', async () => {
  const jobs = clientOf(() => {
    throw new RpcError('answered', 'ERR_NOT_SUPPORTED', 'JOBS_SURVEY: PROC_UNAVAIL', {
      status: 'PROC_UNAVAIL',
    })
  })
  await expect(jobs.list()).rejects.toThrow('runs a release of Putnext that is too old')
})
