/**
 * Generates JSON Schemas in `dist/schemas` for the files that Labrys reads and writes. Their structure comes from the
 * validators that Labrys uses for these files at run time. Their descriptions come from the doc comments, which are
 * extracted with the TypeScript compiler.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { toJsonSchemaDefs, type JsonSchema } from '@valibot/to-json-schema';
import {
  API,
  type Symbol as TypeScriptSymbol,
  type LiteralType,
  type Type,
  type UnionType,
} from 'typescript/sync';
import type { Schema } from '../harness/support/schema.ts';

const root = join(import.meta.dirname, '..');
const FILES = {
  plan: 'Plan',
  result: 'Result',
  mark: 'Annotation',
  errors: 'ErrorsResult',
  trend: 'TrendLine',
  config: 'Config',
};
/** Each validator that these modules export becomes a JSON Schema definition with the same name. */
const MODULES = [
  'harness/record/plan.ts',
  'harness/record/result.ts',
  'harness/record/verdict.ts',
  'harness/record/annotations.ts',
  'harness/judge/write-errors.ts',
  'harness/run/errors-result.ts',
  'harness/report/trend/trend.ts',
  'harness/plan/config-schema.ts',
];

const api = new API({ cwd: root });
const tsconfig = join(root, 'tsconfig.json');
const { program, checker } = api.createSnapshot({ openProjects: [tsconfig] }).getConfiguredProject(tsconfig)!;

const schemas: Record<string, Schema<unknown>> = {};
const symbols = new Map<string, TypeScriptSymbol>();
for (const path of MODULES.map((module) => join(root, module))) {
  const module = checker.getSymbolAtLocation(program.getSourceFile(path)!)!;
  for (const [name, value] of Object.entries((await import(path)) as Record<string, object>)) {
    if (!Object.hasOwn(value, '~standard')) continue;
    schemas[name] = value as Schema<unknown>;
    symbols.set(name, checker.getMemberInModuleExports(module, name)!);
  }
}
const definitions = toJsonSchemaDefs(schemas, {
  typeMode: 'output',
  // These validations can be ignored, because all JSON numbers are finite and JSON Schema cannot express custom
  // functions.
  ignoreActions: ['finite', 'check'],
  overrideRef: ({ referenceId }) => `#/definitions/${referenceId}`,
});
for (const [name, symbol] of symbols) {
  const type = checker.getTypeArguments(checker.getTypeOfSymbol(symbol) as never)[1]!;
  // If the schema validates an interface with the same name, take the description from that interface's doc comment,
  // because the schema has no comment of its own.
  const original = type.getAliasSymbol() ?? type.getSymbol();
  describe(definitions[name]!, type, commentOf(original?.name === name ? original : symbol));
}
api.close();

mkdirSync(join(root, 'dist/schemas'), { recursive: true });
for (const [file, name] of Object.entries(FILES)) {
  const used = [...referencesIn(definitions[name]!)].map((one) => [one, definitions[one]] as const);
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    ...definitions[name],
    definitions: Object.fromEntries(used),
  };
  writeFileSync(join(root, `dist/schemas/${file}.json`), JSON.stringify(schema, null, 2));
}

/**
 * Adds a description to a schema, and describes each of its fields with the doc comment from the corresponding
 * TypeScript type.
 */
function describe(schema: JsonSchema, type: Type, description?: string): void {
  if (description !== undefined) schema.description = description;
  const present = checker.getNonNullableType(type)!;
  // If the schema is a union of records, add descriptions to each alternative. The alternatives are distinguished by
  // their constant `name` field.
  for (const option of (schema.oneOf ?? []) as JsonSchema[]) {
    const { const: name } = option.properties!['name'] as JsonSchema;
    describe(
      option,
      (present as UnionType).getTypes().find((one) => nameOf(one) === name)!,
    );
  }
  if (schema.items) describe(schema.items as JsonSchema, checker.getTypeArguments(present as never)[0]!);
  for (const [name, field] of Object.entries(schema.properties ?? {})) {
    const symbol = checker.getPropertyOfType(present, name)!;
    describe(field as JsonSchema, checker.getTypeOfSymbol(symbol)!, commentOf(symbol));
  }
}

function nameOf(type: Type): unknown {
  return (checker.getTypeOfSymbol(checker.getPropertyOfType(type, 'name')!) as LiteralType).value;
}

function commentOf(symbol: TypeScriptSymbol): string | undefined {
  return symbol.getDocumentationComment(checker) || undefined;
}

/** Returns the names of the definitions that a schema refers to, directly or indirectly. */
function referencesIn(schema: JsonSchema, found = new Set<string>()): ReadonlySet<string> {
  for (const [, name = ''] of JSON.stringify(schema).matchAll(/"#\/definitions\/(\w+)"/g))
    if (!found.has(name)) referencesIn(definitions[name]!, found.add(name));
  return found;
}
