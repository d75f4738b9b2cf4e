/** Declaration of `putnext mapreduce`; see {@link CommandSpec}. */
import { type CommandSpec, type Completable, NODE } from '../../../../tools/cli/command.ts'

const REDUCERS: Completable = {
  values: async () => (await import('../../service/mapreduce/steps/functions.ts')).FOLDS,
  orFile: true,
}

const run: CommandSpec = {
  name: 'mapreduce',
  summary: 'run a MapReduce job on a cluster, to count, sort or join large files',
  description:
    'The map step receives each input line and emits key-value pairs. The reduce step receives each ' +
    'key together with all of its values.\n\n' +
    'Each step is either a function in a JavaScript module (FILE.mjs) or an external program. As in ' +
    'Hadoop Streaming, a program reads lines and writes KEY<TAB>VALUE lines. The reducers sum, min ' +
    'and max are built in.\n\n' +
    'All workers must see the files under the same paths. The output directory appears only when the ' +
    'job has succeeded, so you never see partial results.\n\n' +
    'In an input directory, the job skips names that begin with "_" or ".". It decompresses .gz ' +
    'files, and decodes UTF-16 files that have a byte-order mark. A single task reads all of such a ' +
    'file. Keys are compared as bytes, so convert all inputs to one encoding before you join them.\n\n' +
    'A job reads its inputs and runs its code as they were when you submitted it, so you can append ' +
    'to an input meanwhile. After another change, it fails and names the file. It can miss an edit in ' +
    'a file that has also grown, if the inputs exceed 1 GiB. It does not notice changes of programs ' +
    'in PATH, or of files that a task opens itself.\n\n' +
    'If a task has run twice as long as most, the cluster starts a second copy on another node, and ' +
    'uses the first result.\n\n' +
    'By default, the job runs on Putnext nodes. With "--engine slurm", it is submitted to a Slurm ' +
    'cluster as job arrays, whose machines need Putnext at the same path. ' +
    'With "--engine hadoop", Putnext only prints a Hadoop command, which has ' +
    'not been tested on Hadoop.',
  arguments: [NODE, { name: 'FILE', summary: 'additional input files', optional: true, repeat: true }],
  options: {
    map: {
      type: 'string',
      short: 'm',
      value: 'WHAT',
      summary: 'map step: FILE.mjs, or a program and its arguments',
    },
    reduce: {
      type: 'string',
      short: 'r',
      value: 'WHAT',
      summary: 'reduce step: sum, min, max, FILE.mjs or a program',
      fallback:
        'the function "reduce" that the map module exports. If there is no such function, the job writes ' +
        'all records, sorted by key',
      ...REDUCERS,
    },
    combine: {
      type: 'flag',
      summary:
        "also run the reduce step on each map task's output before that output is sent to the reducers",
    },
    combiner: {
      type: 'string',
      value: 'WHAT',
      summary:
        'step that reduces the output of each map task before that output is sent to the reducers. Use it instead of --combine if this step differs from the reduce step',
      ...REDUCERS,
    },
    input: {
      type: 'string',
      short: 'i',
      value: 'FILE',
      summary: 'input file, or a directory of input files',
      repeat: true,
    },
    recursive: { type: 'flag', summary: 'also read the subdirectories of input directories' },
    output: {
      type: 'string',
      short: 'o',
      value: 'DIR',
      summary: 'directory to write the results to; it must not exist yet',
    },
    maps: {
      type: 'integer',
      value: 'M',
      min: 1,
      max: 4096,
      summary: 'number of map tasks to split the input into',
      fallback: 'one per 32 MiB of input, and at least four',
    },
    reduces: {
      type: 'integer',
      value: 'R',
      min: 0,
      max: 1024,
      summary:
        'number of reduce tasks. Each task writes one output file. With 0, the job skips the reduce step ' +
        'and writes the output of the map step',
      fallback: '1',
    },
    tries: {
      type: 'integer',
      value: 'N',
      min: 1,
      max: 100,
      summary: 'fail the job when one task has failed this many times',
      fallback: '4',
    },
    skip: {
      type: 'integer',
      value: 'N',
      min: 0,
      max: 1000,
      summary: 'skip up to N input records that make the program fail',
      fallback: '0',
    },
    timeout: {
      type: 'duration',
      value: 'TIME',
      min: 1000,
      max: 86_400_000,
      summary: 'treat a task as failed if it makes no progress for this long',
      fallback: '10m',
    },
    cluster: {
      type: 'string',
      short: 'c',
      value: 'NAME',
      summary: 'name of the cluster to run the job on',
      fallback: "the node's cluster",
    },
    engine: {
      type: 'string',
      value: 'NAME',
      choices: ['nodes', 'slurm', 'hadoop'],
      summary: 'run the job on Putnext nodes, Slurm or Hadoop',
      fallback: 'nodes',
    },
    shared: {
      type: 'string',
      value: 'DIR',
      summary: 'with --engine slurm: a directory that all machines of the Slurm cluster can access',
      fallback: 'next to the output directory',
    },
  },
  examples: [
    {
      command: 'mapreduce wordcount/n1 --map words.mjs --reduce sum -i books -o counts',
      text: 'Count the words in a directory of books',
    },
    {
      command: "mapreduce n1 --map 'awk -f m.awk' --reduce 'awk -f r.awk' -i log.txt -o out",
      text: 'Use awk programs as the map and reduce steps',
    },
    {
      command: 'mapreduce n1 --map join.mjs --reduce join.mjs -i counts -i prices -o both',
      text: 'Join two sets of results',
    },
  ],
  load: async () => (await import('./mapreduce.ts')).mapreduce,
}

/** Runs on machines of a Slurm cluster. */
const task: CommandSpec = {
  name: 'mapreduce-task',
  isInternal: true,
  summary: 'run one task of a job that is stored in a shared directory',
  arguments: [
    { name: 'DIR', summary: 'directory of the job' },
    { name: 'KIND', summary: 'map, reduce or end' },
    { name: 'TASK', summary: 'number of the task', optional: true },
  ],
  examples: [{ command: 'mapreduce-task /shared/job map 3', text: 'Run the fourth map task' }],
  load: async () => (await import('./mapreduce-task.ts')).mapreduceTask,
}

/** Runs a module's functions under Hadoop or in a shell pipeline. */
const filter: CommandSpec = {
  name: 'mapreduce-filter',
  summary: 'run one MapReduce step as a filter from stdin to stdout',
  description:
    'Runs a function of a module as a program that reads lines and writes KEY<TAB>VALUE lines. This ' +
    'is the format of Hadoop Streaming, but the command has not been tested on Hadoop.\n\n' +
    'You can run a whole job as a shell pipeline:\n\n' +
    '    putnext mapreduce-filter map F.mjs < INPUT | LC_ALL=C sort |\n' +
    '      putnext mapreduce-filter reduce F.mjs',
  arguments: [
    {
      name: 'KIND',
      summary: 'step to run: map, combine or reduce',
      values: async () => (await import('./mapreduce-filter.ts')).KINDS,
    },
    {
      name: 'WHAT',
      summary:
        'JavaScript module that exports the step (FILE.mjs), or one of the built-in reducers "sum", ' +
        '"min" and "max"',
      ...REDUCERS,
    },
  ],
  examples: [
    {
      command: 'mapreduce-filter map words.mjs < book.txt',
      text: 'Show what the map function emits for a file',
    },
  ],
  streams: true,
  load: async () => (await import('./mapreduce-filter.ts')).mapreduceFilter,
}

export const MAPREDUCE_COMMANDS: readonly CommandSpec[] = [run, filter, task]
