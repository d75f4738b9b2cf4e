/*
 * NFS_ACL, version 3: the POSIX access control lists of files, beside NFS on the same port. No RFC describes it. Linux
 * and Solaris implement it.
 */

const ENTRIES = 1024;

/* Bits of `mask`: the parts that a call asks for, or sets. */
const HAS_ACCESS = 1;
const HAS_ACCESS_COUNT = 2;
const HAS_DEFAULT = 4;
const HAS_DEFAULT_COUNT = 8;

/* Added to the tag of an entry of a default list. */
const TAG_DEFAULT = 0x1000;

typedef opaque acl_handle<64>;

struct acl_entry {
  unsigned tag;
  unsigned id;
  unsigned rights;
};

struct acl_lists {
  unsigned mask;
  unsigned access_count;
  acl_entry access<ENTRIES>;
  unsigned default_count;
  acl_entry defaults<ENTRIES>;
};

/* A fattr3 of NFS. */
typedef opaque acl_attributes[84];

struct acl_found {
  acl_attributes *attributes;
  acl_lists lists;
};

/* The status is an nfsstat3. */
union acl_get_result switch (unsigned status) {
case 0:
  acl_found found;
default:
  acl_attributes *attributes;
};

struct acl_set_result {
  unsigned status;
  acl_attributes *attributes;
};

program ACL_PROGRAM {
  version ACL_V3 {
    /* @idempotent */
    acl_get_result ACL_GET(acl_handle, unsigned) = 1;
    /* @idempotent */
    acl_set_result ACL_SET(acl_handle, acl_lists) = 2;
  } = 3;
} = 100227;
