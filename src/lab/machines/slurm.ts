/**
 * The engine `slurm`: one allocation for all machines, and one job step on each.
 *
 * The lab's `srun` gets only the variables that identify the cluster and the job. Settings for the job's own tasks,
 * such as `SRUN_CPUS_PER_TASK`, do not apply to the lab. Outside a job, the allocation is named `putnext-LAB`.
 */
import { StackError } from '../../stack/base/errors.ts'
import { counted } from '../../stack/base/text/quantities.ts'
import type { Engine, EngineRequest, EngineTools } from './engine.ts'

/** Prints the job's environment, then keeps the allocation until its input closes, as it does if the launcher dies. */
const HOLDER = '"$0" -p "JSON.stringify(process.env)" && exec cat >/dev/null'

/** `--overlap` lets the step share the job's CPUs with other steps, such as those of a second lab. */
const STEP = ['--nodes=1', '--ntasks=1', '--ntasks-per-node=1', '--overlap', '--cpu-bind=none', '--quiet']

/**
 * srun reads most of its options from variables too, and a job sets many for its own tasks. These few instead lead to
 * the cluster and the job. @see srun(1), "Input environment variables"
 */
const JOB_VARIABLE =
  /^SLURM_(CONF|CONF_SERVER|JWT|CLUSTERS|CLUSTER_NAME|WORKING_CLUSTER|CONTAINER|JOBID|NODELIST|NODE_ALIASES|(JOB|ARRAY|SUBMIT|SPANK)_.*)$/

/** Without the job's settings for tasks, a step gets all CPUs and memory of its machine, and plain streams. */
const stepEnv = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv =>
  Object.fromEntries(
    Object.entries(env).filter(([name]) => !/^(SLURMD?|SRUN)_/.test(name) || JOB_VARIABLE.test(name)),
  )

const isInJob = (env: NodeJS.ProcessEnv): boolean => Boolean(env['SLURM_JOB_ID'])

function count(request: EngineRequest, env: NodeJS.ProcessEnv): number {
  const inJob = isInJob(env) ? Number(env['SLURM_JOB_NUM_NODES']) || undefined : undefined
  const wanted = request.count ?? inJob
  if (wanted === undefined)
    throw new StackError('ERR_BAD_ARGUMENT', '--on slurm needs the number of machines', {
      hint: 'add --machines N, or run the command inside a job',
    })
  if (inJob !== undefined && wanted > inJob)
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `--machines is ${wanted}, but the job ${env['SLURM_JOB_ID']} has ${counted(inJob, 'machine')}`,
      { hint: 'ask for fewer machines, or run the command outside the job' },
    )
  return wanted
}

/** @returns the environment of the new job */
async function allocate(
  { lab, options }: EngineRequest,
  machines: number,
  tools: EngineTools,
): Promise<NodeJS.ProcessEnv> {
  const salloc = ['salloc', `--job-name=putnext-${lab}`, `--nodes=${machines}`, ...options]
  const env = JSON.parse(await tools.hold([...salloc, 'sh', '-c', HOLDER, process.execPath]))
  // A killed salloc cannot give its allocation back.
  tools.releaseWith(['scancel', '--quiet', env.SLURM_JOB_ID])
  return env
}

export const slurm: Engine = {
  count,

  async acquire(request, tools, outside) {
    const wanted = count(request, outside)
    const env = stepEnv(isInJob(outside) ? outside : await allocate(request, wanted, tools))
    // The user's options go to the command that asks for resources.
    const options = isInJob(outside) ? request.options : []
    const names = await tools.run(['scontrol', 'show', 'hostnames'], { env })
    return names
      .trim()
      .split('\n')
      .slice(0, wanted)
      .map(name => ({
        name,
        env,
        command: words => ['srun', ...options, ...STEP, `--nodelist=${name}`, ...words],
      }))
  },
}
