/* Every form that the language has, and names that are awkward in TypeScript. */
const BIG = 0xffffffffffffffff;
const TEXT = "it's \"quoted\"";
%#define FROM_C 7
#define WIDE 3

enum shade { LIGHT, DARK = 4, ALSO_DARK = DARK, NEGATIVE = -1 };
typedef shade tone;
typedef opaque key[5];
typedef key keys<>;
typedef int *maybe;
typedef string line<WIDE>;
typedef line page[2];
typedef struct { int inner; } nameless;

/* A tree, which nests: it is no list. */
struct tree { int value; tree *left; tree *right; };
/* Held by itself as well, so it is no list either. */
struct link { int value; link *next; };
struct holder { link first; };
struct cell { hyper value; cell *next; };
typedef cell *cells;

union by_int switch (int kind) { case 0: int zero; case -1: case 0x10: string text<>; default: void; };
union by_unsigned switch (unsigned kind) { case 1: opaque one[3]; case 2: void; };
union by_tone switch (tone kind) { case LIGHT: tree light; case DARK: void; case NEGATIVE: cells list; };
union by_bool switch (bool kind) { case TRUE: by_int then; default: unsigned hyper otherwise; };
union rest switch (int kind) { case 3: int three; default: tree *others; };
/* RFC 5531 section 9: an arm is called as the discriminant is. */
union rejected switch (shade stat) { case LIGHT: int versions; default: hyper stat; };
union by_char switch (char letter) { case 'a': int one; case 'b': void; };
union only_void switch (shade kind) { default: void; };

struct function {
  int class; int default_; unsigned int constructor; char c; unsigned short us; u_long ul; hyper h; unsigned hyper uh;
  /* @number */ hyper small; float f; double d; bool xdr; tone t; key k; keys ks; maybe m; line l; page p; nameless n; netobj o;
  cells list; cell *own; holder held; by_int a; by_unsigned b; by_tone cc; by_bool dd; rest ee; only_void ff; rejected gg; by_char hh;
  opaque bytes<FROM_C>; /* @view */ opaque view<>; /* @latin1 */ string raw<>; unsigned hyper hypers<2>; tree *trees; shade shades[2];
  struct { int x; enum { IN_A = 1, IN_B = 2 } y; } within;
};

program EVERY_PROG {
  version EVERY_V1 {
    void EVERY_NULL(void) = 0;
    /* Several arguments, named and not. @idempotent */
    function EVERY_MANY(function delete, string, unsigned hyper options, int context) = 1;
    string EVERY_STRING(string) = 2;
    cells EVERY_LIST(cells) = 3;
    key EVERY_BYTES(opaque data<100>) = 4;
  } = 1;
  version EVERY_V2 { int constructor(int) = 1; tree *then(tree *) = 2; int new(void) = 3; } = 2;
} = 0x20000099;
program EMPTY_PROG { version EMPTY_V1 { } = 1; } = 0x20000100;

/* Names that the generated file imports or declares for itself. */
const xdr = 1;
const rpcService = 2;
const treeXdr = 3;
struct every_v2_client { late_choice early; /* @view */ opaque fixed_view[8]; };
union late_choice switch (late_kind kind) { case LATE_ONE: int one; };
enum late_kind { LATE_ONE = 1, LATE_TWO = 2 };
union a_union_whose_name_is_too_long switch (bool is_set) { case TRUE: int one; };

/* Names that every object of JavaScript has. */
enum inherited { __proto__ = 7, hasOwnProperty = 8, valueOf = 9 };

union polluted switch (inherited kind) {
case __proto__:
  int __proto__;
case hasOwnProperty:
  string toString<>;
default:
  void;
};

struct prototype {
  int __proto__;
  int constructor;
  polluted valueOf;
  inherited hasOwnProperty<>;
};
