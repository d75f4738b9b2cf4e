/** Runs one task of a job in a shared folder. Started by a batch engine. */
import { randomBytes } from 'node:crypto'
import { StackError } from '../../../../stack/base/errors.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { FolderJob } from '../../service/mapreduce/job/folder-job.ts'
import { RecordFailure, recordPosition } from '../../service/mapreduce/steps/record-failure.ts'

export const mapreduceTask: CommandRun = async ({ args, out }) => {
  const job = FolderJob.open(args.required('DIR'))
  const kind = args.required('KIND')
  const task = Number(args.optional('TASK') ?? 0)
  if (kind === 'end') return job.end()
  if (kind !== 'map' && kind !== 'reduce') throw new UsageError(`${kind} is not map, reduce or end`)
  for (let tries = 1; ; tries++)
    try {
      const attempt = randomBytes(6).toString('hex')
      const isLast = tries >= job.spec.tries
      await (kind === 'map' ? job.map(task, attempt, isLast) : job.reduce(task, attempt, isLast))
      for (const warning of job.warnings) out.warn(warning)
      return
    } catch (error) {
      const { message } = error as Error
      const where = error instanceof RecordFailure ? recordPosition(error) : ''
      const problem = `${kind} ${task} fails${where}: ${message}`
      if (tries >= job.spec.tries) throw new StackError('ERR_HOST', problem)
      out.warn(problem)
    }
}
