// Made from every-type.x by putnext rpcgen. Edits are lost when it runs again.
import { Color } from './every-type-types.ts'

export {
  blobXdr,
  colorXdr,
  entryXdr,
  everythingXdr,
  handleXdr,
  lookupXdr,
  matrixXdr,
  maybeXdr,
  measureXdr,
  moreXdr,
  nameXdr,
  resultXdr,
  rowXdr,
  treeXdr,
} from './every-type-types.ts'

export const colorValues: ReadonlySet<Color> = new Set(Object.values(Color))
