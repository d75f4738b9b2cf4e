import { expect, it } from 'vitest'
import { methodNames } from './names.ts'

it.each([
  ['DESK_RENT', 'deskRent'],
  ['DESKPROC_RENT', 'rent'],
  ['RENT', 'rent'],
  ['DESK_RENT DESK_QUIT', 'rent quit'],
  ['DESK_NULL DESK_RENT', 'null rent'],
  ['DESK_RENT QUIT', 'deskRent quit'],
])(
  'programs call the methods of %s by the names that docs/distributed/your-first-rpc.md says: %s',
  (names, methods) => {
    expect([...methodNames(names.split(' ')).values()].join(' ')).toBe(methods)
  },
)
