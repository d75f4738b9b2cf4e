/** The parts of the course, in their order. Each is a folder of docs/course with a `README.md`. */
export const PARTS = [
  'stacks',
  'streams',
  'copies',
  'fallacies',
  'rpc',
  'leases',
  'transactions',
  'elections',
  'split-brain',
  'farms',
  'mapreduce',
  'conversations',
  'certificates',
  'signed-modules',
  'management',
] as const
