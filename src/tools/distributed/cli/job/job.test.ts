/** Jobs, by commands. */
import { expect, it } from 'vitest'
import { StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { until } from '../../../../../test/support/until.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { EXIT_FAILED, exitCodeOfError } from '../../../cli/exit-codes.ts'
import { lostSight } from './job.ts'

it('who cannot see the output of a job any more hears that it was accepted', async () => {
  const node = new StoreNode()
  await node.start(', member: {cluster: shop, heartbeatMs: 100}, jobs: {directory: jobs, cpus: 1}')
  const submitted = node.run('job submit n1 --wait --memory 1TiB -- true')
  await until(async () => (await node.run('job list n1')).stdout.includes('waiting'))
  await node.end()
  const { code, stderr } = await submitted
  expect(code).toBe(EXIT_FAILED)
  expect(stderr).toContain('job 1 was accepted; its output cannot be shown here: ')
  expect(stderr).toContain('do not submit it again')
})

it('a job that was accepted and cannot be followed has failed, whatever the reason: 77 would mean that nothing was done', () => {
  const error = lostSight(new StackError('ERR_PERMISSION', 'n2 takes no jobs from 10.0.0.1'), 'n1', 7)
  expect(exitCodeOfError(error)).toBe(EXIT_FAILED)
})

it('jobs are cancelled beside one that has ended, and one that does not exist', async () => {
  const node = new StoreNode()
  await node.start(', member: {cluster: shop, heartbeatMs: 100}, jobs: {directory: jobs, cpus: 1}')
  for (const name of ['one', 'two']) await node.run(`job submit n1 --memory 1TiB --name ${name} -- true`)
  expect(await node.run('job cancel n1 1')).toMatchObject({ code: 0, stderr: '' })
  await until(async () => (await node.run('job show n1 1')).stdout.includes('job 1, cancelled'))
  const both = await node.run('job cancel n1 9 1 2')
  expect(both).toMatchObject({ code: EXIT_FAILED, stderr: expect.stringContaining('there is no job 9') })
  expect(both.stderr).toContain('job 1 had ended: cancelled, it was cancelled')
  await until(async () => (await node.run('job show n1 2')).stdout.includes('job 2, cancelled'))
  await node.end()
})
