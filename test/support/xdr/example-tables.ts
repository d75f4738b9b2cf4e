/** The types of example.ts as tables, which must give the same bytes, values and errors as the code there. */
import { type XdrCodec, xdr } from '../../../src/distributed/rpc/xdr/index.ts'
import {
  Color,
  colorXdr,
  type Entry,
  type Everything,
  handleXdr,
  nameXdr,
  type Result,
  type Tree,
} from './example.ts'

/** @returns new tables, none of which is unrolled yet */
export function everythingTable(): XdrCodec<Everything> {
  const entry: XdrCodec<Entry> = xdr.struct(() => ({ item: nameXdr }))
  const tree: XdrCodec<Tree> = xdr.struct(() => ({
    value: xdr.int,
    left: xdr.optional(tree),
    right: xdr.optional(tree),
  }))
  const result: XdrCodec<Result> = xdr.union('paint', colorXdr, () => ({
    [Color.RED]: { why: xdr.string() },
    [Color.GREEN]: {},
    [Color.BLUE]: {},
  }))
  return xdr.struct(() => ({
    a: xdr.int,
    b: xdr.uint,
    c: xdr.hyper,
    size: xdr.uhyperNumber,
    f: xdr.float,
    d: xdr.double,
    flag: xdr.bool,
    paint: colorXdr,
    title: nameXdr,
    where: handleXdr,
    cookie: xdr.opaque(64),
    data: xdr.opaqueView(),
    triple: xdr.arrayFixed(xdr.int, 3),
    tags: xdr.array(nameXdr),
    root: xdr.optional(tree),
    entries: xdr.list(entry),
    outcome: result,
  }))
}
