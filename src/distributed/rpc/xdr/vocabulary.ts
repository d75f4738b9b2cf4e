import * as codecs from './codec.ts'
import { xdrArguments, xdrStruct, xdrUnion } from './table.ts'

/** Every type that a table can name: `xdr.struct(() => ({ name: xdr.string(255), size: xdr.uint }))`. */
export const xdr = {
  void: codecs.xdrVoid,
  int: codecs.xdrInt,
  uint: codecs.xdrUint,
  bool: codecs.xdrBool,
  hyper: codecs.xdrHyper,
  uhyper: codecs.xdrUhyper,
  hyperNumber: codecs.xdrHyperNumber,
  uhyperNumber: codecs.xdrUhyperNumber,
  float: codecs.xdrFloat,
  double: codecs.xdrDouble,
  quadruple: codecs.xdrQuadruple,
  string: codecs.xdrString,
  latin1: codecs.xdrLatin1,
  opaque: codecs.xdrOpaque,
  opaqueFixed: codecs.xdrOpaqueFixed,
  opaqueView: codecs.xdrOpaqueView,
  opaqueViewFixed: codecs.xdrOpaqueViewFixed,
  enum: codecs.xdrEnum,
  optional: codecs.xdrOptional,
  array: codecs.xdrArray,
  arrayFixed: codecs.xdrArrayFixed,
  list: codecs.xdrList,
  struct: xdrStruct,
  union: xdrUnion,
  arguments: xdrArguments,
} as const
