/** Declarations of the commands for programs that a cluster runs; see {@link CommandSpec}. */
import { type ArgumentSpec, type CommandSpec, NODE, portOption } from '../../../../tools/cli/command.ts'

const port = portOption("port of the node's job service", '7383')
const ID: ArgumentSpec = { name: 'JOB', summary: 'number of the job, or the ID of a MapReduce job' }

const submit: CommandSpec = {
  name: 'job submit',
  groupSummary: 'Run programs as jobs on a cluster.',
  groupKnownAs: 'slurm sbatch batch',
  summary: 'run a program on cluster nodes that have free capacity',
  description:
    'Queues the job and prints its number. The program starts as soon as a node has enough free CPU ' +
    'and memory. It runs in a separate directory that contains the files given with --file.\n\n' +
    'Jobs start in the order of their submission, so that small jobs cannot starve a large one. "job ' +
    'show" says why a job has not started. --cpus and --memory only place a job, and do not stop it ' +
    'from using more. A cluster holds 1,000 jobs that wait or run. A job has up to 64 tasks, and 64 ' +
    'files of up to 4 GiB each.\n\n' +
    'The program inherits PATH, LANG, LC_ALL, TZ and USER. When it exits, the node kills all ' +
    'processes that it has left behind. In a lab in namespaces, it has the addresses of its node. ' +
    'Elsewhere it has those of the machine, unless you give --on-stack.\n\n' +
    'A node that stops gracefully sends SIGTERM to its tasks, and SIGKILL five seconds later, so ' +
    'allow it at least ten seconds. The tasks then start again elsewhere, even if they exited with 0. ' +
    'A job fails if unhealthy nodes could not start a task 10 times, or if 5 nodes died while running ' +
    'it.\n\n' +
    'If this command is interrupted, the job may still have been accepted. Retry with the --key that ' +
    'the error names.\n\n' +
    'If the node fails, the program is restarted on another node. The restarted program never runs ' +
    'at the same time as the original.\n\n' +
    "With --wait, the command prints the program's output and exits with the program's exit code. " +
    'Ctrl-C then cancels the job. The exit code is 1 in these cases:\n\n' +
    '- The job has no result, or it was cancelled and its program exited with 0.\n' +
    '- The command could not follow the job until it finished.\n' +
    '- Some of the output was lost.',
  arguments: [NODE],
  options: {
    nodes: {
      type: 'integer',
      short: 'N',
      value: 'N',
      min: 1,
      max: 64,
      summary: 'run one instance of the program on each of N nodes',
      fallback: '1',
    },
    cpus: {
      type: 'integer',
      value: 'N',
      min: 1,
      summary: 'number of CPUs that the job needs on each node',
      fallback: '1',
    },
    memory: {
      type: 'size',
      value: 'SIZE',
      min: 1,
      summary: 'amount of memory that the job needs on each node, such as 8GiB or 512M',
    },
    file: {
      type: 'string',
      short: 'f',
      value: 'FILE',
      repeat: true,
      summary: "copy this file into the program's working directory",
    },
    env: {
      type: 'string',
      short: 'e',
      value: 'NAME=VALUE',
      repeat: true,
      summary: 'set an environment variable for the program',
    },
    name: {
      type: 'string',
      value: 'NAME',
      summary: 'name to show for the job in lists',
      fallback: "the program's name",
    },
    retries: {
      type: 'integer',
      value: 'N',
      min: 0,
      max: 1_000,
      summary: "number of times to retry the program if it fails; a node's trouble uses no retry",
      fallback: '0',
    },
    timeout: {
      type: 'duration',
      value: 'TIME',
      min: 1,
      summary: 'stop the program after it has run for this long',
    },
    'on-stack': {
      type: 'flag',
      summary: 'make a Node.js program use the node\'s stack, as "putnext run" does',
    },
    'host-network': {
      type: 'flag',
      summary:
        "with --on-stack, let programs other than Node.js use the machine's network, and so bypass the node",
    },
    key: {
      type: 'string',
      value: 'KEY',
      fallback: 'a new key',
      summary:
        'idempotency key (any text of up to 63 bytes); submitting a job again with the same key does not create a second job',
    },
    wait: { type: 'flag', short: 'w', summary: 'wait for the job to finish, and print its output' },
    port,
  },
  passThrough: 'COMMAND...',
  examples: [
    {
      command: 'job submit n1 --wait --file words.txt -- sort words.txt',
      text: 'Sort a file on a node of the cluster, and print the result',
    },
    { command: 'job submit n1 --nodes 3 -- hostname', text: 'Run a program on three nodes at once' },
  ],
  runsProgram: args => args.flag('wait'),
  load: async () => (await import('./job.ts')).jobSubmit,
}

const list: CommandSpec = {
  name: 'job list',
  summary: 'list the jobs of a cluster',
  description:
    'Lists the waiting jobs, the running jobs, and the most recently finished jobs. A MapReduce job ' +
    'stays in the list for ten minutes after it finishes.',
  arguments: [NODE],
  options: { port },
  examples: [{ command: 'job list n1', text: 'List the jobs, newest last' }],
  load: async () => (await import('./job.ts')).jobList,
}

const show: CommandSpec = {
  name: 'job show',
  summary: 'show what a job is waiting for, where it runs, or how it ended',
  arguments: [NODE, ID],
  options: { port },
  examples: [{ command: 'job show n1 17', text: 'Show each task of job 17' }],
  load: async () => (await import('./job.ts')).jobShow,
}

const logs: CommandSpec = {
  name: 'job logs',
  summary: 'show the output of a job',
  description:
    'The exit code is 1 if part of the output is missing, because it was too long or the disk was full.\n\n' +
    'Only the last 8 MiB of each output stream are kept. The output is deleted when 100 newer jobs ' +
    'have finished. While you follow a job with --follow, no new output is lost, because the program ' +
    'is paused if you read too slowly.\n\n' +
    'If the program was restarted, the command shows the output of the latest attempt. Add --all to ' +
    'see earlier attempts first. Each node keeps the output of up to four earlier attempts.',
  arguments: [NODE, { name: 'JOB', summary: 'number of the job' }],
  options: {
    follow: { type: 'flag', short: 'f', summary: 'keep printing output until the job finishes' },
    all: { type: 'flag', short: 'a', summary: 'also show the output of earlier attempts' },
    task: {
      type: 'integer',
      short: 't',
      value: 'N',
      min: 0,
      max: 63,
      summary: 'show only the output of the task with this number',
      fallback: 'all tasks',
    },
    port,
  },
  examples: [{ command: 'job logs n1 17 -f', text: 'Follow the output of job 17' }],
  load: async () => (await import('./job.ts')).jobLogs,
}

const cancel: CommandSpec = {
  name: 'job cancel',
  summary: 'cancel a running or waiting job',
  description: 'If the job has already finished, the command shows its result.',
  arguments: [NODE, { ...ID, repeat: true }],
  options: { port },
  examples: [
    {
      command: 'job cancel n1 17',
      text: 'Cancel job 17 (its program gets five seconds to exit, and is then killed)',
    },
  ],
  load: async () => (await import('./job.ts')).jobCancel,
}

const wait: CommandSpec = {
  name: 'job wait',
  summary: 'wait for a job to finish',
  description:
    "The command exits with the exit code of the job's program, which is 128 + N after signal N. " +
    'The exit code is 1 if the job has no result, if it was cancelled and its program exited with 0, ' +
    'and if a MapReduce job failed.',
  arguments: [NODE, ID],
  options: { port },
  examples: [{ command: 'job wait n1 17', text: 'Wait for job 17 to finish' }],
  load: async () => (await import('./job.ts')).jobWait,
}

export const JOB_COMMANDS: readonly CommandSpec[] = [submit, list, show, logs, cancel, wait]
