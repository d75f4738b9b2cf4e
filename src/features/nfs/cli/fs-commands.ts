/** Declarations of the commands for files on NFS servers; see {@link CommandSpec}. */

import { benchLoader, CHECK, DECIDE, ROUNDS } from '../../../tools/cli/bench/bench-options.ts'
import {
  type ArgumentSpec,
  type CommandSpec,
  type OptionSpec,
  portOption,
} from '../../../tools/cli/command.ts'
import { STORE } from '../../shared/cli/remote/store-arguments.ts'
import { LEASE_RUN } from '../../store/cli/lease/lease-commands.ts'

const ID = { type: 'integer', value: 'N', min: 0, max: 0xffff_ffff, fallback: 'your own ID' } as const
const URL = 'nfs://HOST[:PORT]/EXPORT/PATH'
const FILE: ArgumentSpec = { name: 'URL', summary: `file or directory on the server, as ${URL}` }

const SERVER: Readonly<Record<string, OptionSpec>> = {
  node: {
    type: 'string',
    short: 'n',
    value: 'NODE',
    summary:
      "connect through this node's stack. Give the node's name, LAB/NODE, or the path of its control " +
      'socket',
    fallback: 'use kernel sockets',
  },
  uid: { ...ID, summary: 'user ID to send to the server' },
  gid: { ...ID, summary: 'group ID to send to the server' },
  'no-acls': {
    type: 'flag',
    summary: 'replace files although the server does not show ACLs, because it uses none',
  },
  'mount-port': {
    ...portOption("port of the server's MOUNT service"),
    short: 'm',
    fallback:
      'the port in the URL. If the URL has no port, or MOUNT is not served there, the command asks ' +
      'rpcbind',
  },
  wait: {
    type: 'duration',
    short: 'w',
    value: 'TIME',
    min: 1,
    summary: 'maximum time to wait for a server that has stopped answering',
    fallback: '2m',
  },
}

const list: CommandSpec = {
  name: 'fs ls',
  groupSummary: 'Read and write files on NFS servers.',
  groupKnownAs: 'nfs mount showmount',
  guide: 'docs/distributed/cluster-services.md#files-over-nfs',
  summary: 'list a directory on an NFS server',
  description: 'Write file names in the URL literally. Do not use percent-encoding such as %20.',
  arguments: [FILE],
  options: {
    ...SERVER,
    long: {
      type: 'flag',
      short: 'l',
      summary: "also show each file's type, permissions, owner, size and time (in UTC)",
    },
  },
  examples: [
    {
      command: 'fs ls nfs://10.77.1.2/data',
      text: 'List a directory, using kernel sockets (most servers ask for root)',
    },
    {
      command: 'fs ls -l nfs://10.77.1.2/data/notes -n n1',
      text: 'List a directory in detail, using the stack of n1',
    },
  ],
  load: async () => (await import('./fs.ts')).fsList,
}

const cat: CommandSpec = {
  name: 'fs cat',
  summary: 'print a file from an NFS server',
  arguments: [FILE],
  options: SERVER,
  examples: [{ command: 'fs cat nfs://10.77.1.2/data/notes.txt', text: 'Print a file to stdout' }],
  load: async () => (await import('./fs.ts')).fsCat,
}

const copy: CommandSpec = {
  name: 'fs cp',
  summary: 'copy files to, from and between NFS servers',
  description:
    'FROM and TO are local paths or NFS URLs, and at least one of them must be a URL. If TO is a ' +
    'directory, the files are copied into it. With several sources, TO must be a directory.\n\n' +
    'Each file appears atomically: until the copy is complete, the file has a temporary name that ' +
    'starts with ".putnext-".\n\n' +
    'A replaced file keeps its mode and ACL, and its owner and group if you may set them. A server ' +
    'without the protocol NFS_ACL hides ACLs. To replace a file there that has rights for its group ' +
    'or for others, confirm with --no-acls that the server uses none.\n\n' +
    'An interrupted copy can leave a temporary file behind, which you can delete.\n\n' +
    'Symbolic links are copied as links, and sparse files stay sparse. Devices, sockets and pipes are ' +
    'skipped.',
  arguments: [
    { name: 'FROM', summary: `source: a local path, or ${URL}`, repeat: true },
    { name: 'TO', summary: 'destination: a local path or an NFS URL' },
  ],
  options: {
    ...SERVER,
    recursive: { type: 'flag', short: 'r', summary: 'copy directories and their contents' },
    preserve: {
      type: 'flag',
      short: 'p',
      summary: 'preserve file times, and preserve permissions regardless of the umask',
    },
  },
  examples: [
    { command: 'fs cp -r photos nfs://10.77.1.2/data', text: 'Upload a directory' },
    { command: 'fs cp -r nfs://10.77.1.2/data/photos .', text: 'Download a directory' },
  ],
  load: async () => (await import('./fs-copy.ts')).fsCopy,
}

const put: CommandSpec = {
  name: 'fs put',
  summary: 'write stdin to a file on an NFS server',
  description:
    'The file appears only after stdin has ended and the server has written all data to stable storage.',
  arguments: [FILE],
  options: SERVER,
  examples: [
    {
      command: 'fs put nfs://10.77.1.2/data/date.txt </etc/hostname',
      text: 'Write the contents of /etc/hostname to a file on the server',
    },
  ],
  load: async () => (await import('./fs.ts')).fsPut,
}

const makeDirectory: CommandSpec = {
  name: 'fs mkdir',
  summary: 'create directories on an NFS server',
  arguments: [{ ...FILE, repeat: true }],
  options: {
    ...SERVER,
    parents: {
      type: 'flag',
      short: 'p',
      summary: 'create missing parent directories, and do not fail if the directory exists',
    },
  },
  examples: [
    {
      command: 'fs mkdir -p nfs://10.77.1.2/data/photos/2030',
      text: 'Create a directory and its parent directory',
    },
  ],
  load: async () => (await import('./fs.ts')).fsMakeDirectory,
}

const remove: CommandSpec = {
  name: 'fs rm',
  summary: 'remove a file from an NFS server',
  arguments: [FILE],
  options: {
    ...SERVER,
    recursive: { type: 'flag', short: 'r', summary: 'remove directories and their contents' },
  },
  examples: [
    { command: 'fs rm -r nfs://10.77.1.2/data/photos', text: 'Remove a directory and its contents' },
  ],
  load: async () => (await import('./fs.ts')).fsRemove,
}

const mountInfo: CommandSpec = {
  name: 'fs mount-info',
  summary: "show an NFS server's exports, allowed clients and disk usage",
  arguments: [{ name: 'URL', summary: 'URL of the server, as nfs://HOST[:PORT]' }],
  options: SERVER,
  examples: [{ command: 'fs mount-info nfs://10.77.1.2', text: 'List the exports of a server' }],
  load: async () => (await import('./fs.ts')).fsMountInfo,
}

const lock: CommandSpec = {
  name: 'fs lock',
  summary: 'run a program while one client has exclusive write access to a file',
  description:
    'While the program runs, only the client given with --for can change the file. Other clients can ' +
    'still read the file, but their changes wait until the lock is released. A lock on a directory ' +
    'covers everything in the directory.\n\n' +
    'The lock is a lease (a lock that expires) in a Putnext key-value store. The command therefore ' +
    'works only with a Putnext file server that is configured to use that store.',
  arguments: [STORE, { name: 'PATH', summary: 'file or directory to lock, as EXPORT/PATH' }],
  options: {
    ...LEASE_RUN.options,
    for: { type: 'string', value: 'ADDRESS', summary: 'address of the client that may change the file' },
  },
  passThrough: 'COMMAND...',
  examples: [
    {
      command: 'fs lock n1 data/report.txt --for 10.77.1.1 -- ./make-report.sh',
      text: 'Run a script while only the client 10.77.1.1 can change report.txt',
    },
  ],
  runsProgram: true,
  load: async () => (await import('../../store/cli/lease/lease-run.ts')).fsLock,
}

const benchNfs: CommandSpec = {
  name: 'bench nfs',
  before: 'bench modules',
  summary: "compare the speed of Putnext's NFS server with nfs-ganesha",
  description:
    'Measures two NFS servers: a Putnext node and nfs-ganesha. The NFS client nfs-cp copies a file ' +
    'to each server and back. The report includes the CPU time of client and server, and the ' +
    'number of bytes that the Putnext node copies in memory. The benchmark needs root and the ' +
    'Debian packages libnfs-utils, nfs-ganesha and nfs-ganesha-vfs.\n\n' +
    'For the method, see docs/benchmarks.md.',
  options: {
    rounds: ROUNDS,
    bytes: {
      type: 'integer',
      value: 'N',
      min: 1_000_000,
      max: 8_000_000_000,
      summary: 'size of the file, in bytes',
      fallback: '1000000000',
    },
    decide: DECIDE,
    check: CHECK,
  },
  examples: [{ command: 'bench nfs', text: 'Run the benchmark (needs root, takes one or two minutes)' }],
  load: benchLoader(() => import('../bench/nfs.ts')),
}

export const FS_COMMANDS: readonly CommandSpec[] = [
  list,
  cat,
  copy,
  put,
  makeDirectory,
  remove,
  mountInfo,
  lock,
  benchNfs,
]
