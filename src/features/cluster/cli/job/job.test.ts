// @module-tag long
/** Jobs, by commands. */
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { STEADY_HEARTBEAT_MS, StoreNode } from '../../../../../test/support/cli/store-node.ts'
import { until } from '../../../../../test/support/until.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { EXIT_FAILED, exitCodeOfError } from '../../../../tools/cli/exit-codes.ts'
import { followError } from './job.ts'

const SERVICES = `, member: {cluster: shop, heartbeatMs: ${STEADY_HEARTBEAT_MS}}, jobs: {directory: jobs, cpus: 1}`

it('who cannot see the output of a job any more hears that it was accepted', async () => {
  const node = new StoreNode()
  await node.start(SERVICES)
  const submitted = node.run('job submit n1 --wait --memory 1TiB -- true')
  await until(async () => (await node.run('job list n1')).stdout.includes('waiting'))
  await node.end()
  const { code, stderr } = await submitted
  expect(code).toBe(EXIT_FAILED)
  expect(stderr).toContain('job 1 was accepted; its output cannot be shown here: ')
  expect(stderr).toContain('do not submit it again')
})

it('a job that was accepted and cannot be followed has failed, whatever the reason: 77 would mean that nothing was done', () => {
  const error = followError(new StackError('ERR_PERMISSION', 'n2 takes no jobs from 10.0.0.1'), 'n1', 7)
  expect(exitCodeOfError(error)).toBe(EXIT_FAILED)
})

it('jobs are cancelled beside one that has ended, and one that does not exist', async () => {
  const node = new StoreNode()
  await node.start(SERVICES)
  for (const name of ['one', 'two']) await node.run(`job submit n1 --memory 1TiB --name ${name} -- true`)
  expect(await node.run('job cancel n1 1')).toMatchObject({ code: 0, stderr: '' })
  await until(async () => (await node.run('job show n1 1')).stdout.includes('job 1, cancelled'))
  const both = await node.run('job cancel n1 9 1 2')
  expect(both).toMatchObject({ code: EXIT_FAILED, stderr: expect.stringContaining('there is no job 9') })
  expect(both.stderr).toContain('job 1 had ended: cancelled, it was cancelled')
  await until(async () => (await node.run('job show n1 2')).stdout.includes('job 2, cancelled'))
  await node.end()
})

it('an unhealthy node is shown, its jobs wait, and lost output is a failure', async () => {
  const node = new StoreNode()
  const tasks = join(node.directory, 'jobs/tasks')
  await node.start(', member: {cluster: shop, heartbeatMs: 3000}, jobs: {directory: jobs, cpus: 1}')
  // The node cannot create the second file of the output.
  const go = join(node.directory, 'go')
  const script = `ln -s missing/file ../stdout.1; head -c 1100000 /dev/zero; until [ -e ${go} ]; do sleep 0.1; done`
  const submitted = node.run(['job', 'submit', 'n1', '--wait', '--', 'sh', '-c', script])
  await until(async () => (await node.run('job logs n1 1')).stderr.includes('output is lost: ENOENT'))
  writeFileSync(go, '')
  const first = await submitted
  expect([first.code, first.stderr]).toEqual([
    EXIT_FAILED,
    expect.stringContaining('part of its output is lost'),
  ])
  const logs = await node.run('job logs n1 1')
  expect([logs.code, logs.stderr]).toEqual([EXIT_FAILED, expect.stringContaining('output is lost: ENOENT')])

  renameSync(tasks, `${tasks}.gone`)
  writeFileSync(tasks, '')
  await node.run('job submit n1 -- true')
  await until(async () =>
    (await node.run('job list n1')).stderr.includes('n1 is unhealthy and takes no tasks'),
  )
  const why = 'the directory for jobs cannot be written'
  expect((await node.run('cluster status n1')).stdout).toContain(`n1 is unhealthy: it takes no jobs: ${why}`)
  rmSync(tasks)
  expect(await node.run('job wait n1 2')).toMatchObject({ code: 0 })
  expect((await node.run('cluster status n1')).stdout).not.toContain('unhealthy')

  await node.run('job submit n1 --retries 1 -- false')
  await node.run('job wait n1 3')
  expect((await node.run('job show n1 3')).stdout).toContain(
    'task 0 was restarted once: it failed on n1: exit code 1',
  )
  await node.end()
})
