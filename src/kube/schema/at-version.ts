/** Reduces the type tables, which describe every Kubernetes version, to one version. Unchanged parts are shared. */
import { existsIn, type Minor } from '../../lib/kubernetes-version.ts';
import type { Before, FieldData, GroupVersionData, ResourceData, TypeData } from './model.ts';

export const groupsAt = (minor: Minor, groups: readonly GroupVersionData[]): readonly GroupVersionData[] =>
  groups.filter((gv) => existsIn(minor, gv)).map((gv) => groupAt(minor, gv));

function groupAt(minor: Minor, gv: GroupVersionData): GroupVersionData {
  const resources = gv.resources.filter((one) => existsIn(minor, one)).map((one) => resourceAt(minor, one));
  let types: GroupVersionData['types'] | undefined;
  return {
    ...gv,
    resources,
    // On first use, because a process needs few groups to start.
    get types() {
      types ??= typesAt(minor, gv, resources);
      return types;
    },
  };
}

function typesAt(minor: Minor, gv: GroupVersionData, resources: readonly ResourceData[]): GroupVersionData['types'] {
  const absent = new Set(
    gv.resources.flatMap(({ kind }) => (resources.some((one) => one.kind === kind) ? [] : [kind, `${kind}List`])),
  );
  return mapRecord(gv.types, (type, name) =>
    absent.has(name) || !existsIn(minor, type) ? undefined : typeAt(minor, withAttributesAt(minor, type)),
  );
}

function resourceAt(minor: Minor, resource: ResourceData): ResourceData {
  const data = withAttributesAt(minor, resource);
  if (!data.subresources) return data;
  return { ...data, subresources: mapRecord(data.subresources, (sub) => (existsIn(minor, sub) ? sub : undefined)) };
}

function typeAt(minor: Minor, type: TypeData): TypeData {
  const fields = mapRecord(type.fields, (field) => (existsIn(minor, field) ? fieldAt(minor, field) : undefined));
  if (fields === type.fields) return type;
  const unions = type.unions?.map((union) => ({
    ...union,
    fields: mapRecord(union.fields, (value, name) => (type.fields[name] && !fields[name] ? undefined : value)),
  }));
  return { ...type, fields, ...(unions && { unions }) };
}

function fieldAt(minor: Minor, field: FieldData): FieldData {
  const data = withAttributesAt(minor, field);
  const { enumSince } = data;
  return enumSince
    ? { ...data, enum: data.enum?.filter((value) => existsIn(minor, { since: enumSince[value] })) }
    : data;
}

function withAttributesAt<T extends { readonly before?: Before<T> }>(minor: Minor, data: T): T {
  const attributes = data.before?.find(([changed]) => minor < changed)?.[1];
  return attributes ? { ...data, ...attributes } : data;
}

/** Omits entries that map to undefined. Returns the same record if nothing changes. */
function mapRecord<T>(
  record: Readonly<Record<string, T>>,
  map: (value: T, key: string) => T | undefined,
): Readonly<Record<string, T>> {
  let changed: Map<string, T | undefined> | undefined;
  for (const key in record) {
    const value = record[key];
    const mapped = value && map(value, key);
    if (mapped === value) continue;
    changed ??= new Map(Object.entries(record));
    changed.set(key, mapped);
  }
  if (!changed) return record;
  return Object.fromEntries([...changed].flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])));
}
