// Uses BOINC's library: writes its arguments and its input in upper case, and fails for an input that starts with "!".
#include <cctype>
#include <cstdio>
#include "boinc_api.h"

int main(int argc, char** argv) {
  boinc_init();
  char in[512], out[512];
  boinc_resolve_filename("in", in, sizeof in);
  boinc_resolve_filename("out", out, sizeof out);
  FILE *input = fopen(in, "r"), *output = fopen(out, "w");
  for (int i = 1; i < argc; i++) fprintf(output, "[%s]", argv[i]);
  for (int c; (c = fgetc(input)) != EOF; fputc(toupper(c), output)) {
    if (c != '!') continue;
    fputs("böse\n", stderr);
    boinc_finish(3);
  }
  fclose(output);
  boinc_finish(0);
}
