// Embeds the board's files as C strings. SwiftPM's embedInCode writes a Swift literal for each byte, which compiles slowly.

#include "board.h"

#include <string.h>

#pragma clang diagnostic ignored "-Wc23-extensions"

static const struct {
  const char *name;
  const unsigned char *text;
} files[] = {
  {"actions.js", (const unsigned char[]){
#embed "../Serve/Board/Page/actions.js" suffix(, 0)
  }},
  {"alerts.js", (const unsigned char[]){
#embed "../Serve/Board/Page/alerts.js" suffix(, 0)
  }},
  {"amending.js", (const unsigned char[]){
#embed "../Serve/Board/Page/amending.js" suffix(, 0)
  }},
  {"board.css", (const unsigned char[]){
#embed "../Serve/Board/Page/board.css" suffix(, 0)
  }},
  {"board.html", (const unsigned char[]){
#embed "../Serve/Board/Page/board.html" suffix(, 0)
  }},
  {"board.js", (const unsigned char[]){
#embed "../Serve/Board/Page/board.js" suffix(, 0)
  }},
  {"booking.js", (const unsigned char[]){
#embed "../Serve/Board/Page/booking.js" suffix(, 0)
  }},
  {"call.js", (const unsigned char[]){
#embed "../Serve/Board/Page/call.js" suffix(, 0)
  }},
  {"claims.js", (const unsigned char[]){
#embed "../Serve/Board/Page/claims.js" suffix(, 0)
  }},
  {"clinician.js", (const unsigned char[]){
#embed "../Serve/Board/Page/clinician.js" suffix(, 0)
  }},
  {"closing.js", (const unsigned char[]){
#embed "../Serve/Board/Page/closing.js" suffix(, 0)
  }},
  {"cluster-chart.js", (const unsigned char[]){
#embed "../Serve/Board/Page/cluster-chart.js" suffix(, 0)
  }},
  {"cluster-history.js", (const unsigned char[]){
#embed "../Serve/Board/Page/cluster-history.js" suffix(, 0)
  }},
  {"cluster-page.js", (const unsigned char[]){
#embed "../Serve/Board/Page/cluster-page.js" suffix(, 0)
  }},
  {"cluster-view.js", (const unsigned char[]){
#embed "../Serve/Board/Page/cluster-view.js" suffix(, 0)
  }},
  {"cluster.css", (const unsigned char[]){
#embed "../Serve/Board/Page/cluster.css" suffix(, 0)
  }},
  {"cluster.html", (const unsigned char[]){
#embed "../Serve/Board/Page/cluster.html" suffix(, 0)
  }},
  {"cluster.js", (const unsigned char[]){
#embed "../Serve/Board/Page/cluster.js" suffix(, 0)
  }},
  {"details.js", (const unsigned char[]){
#embed "../Serve/Board/Page/details.js" suffix(, 0)
  }},
  {"dialogs.js", (const unsigned char[]){
#embed "../Serve/Board/Page/dialogs.js" suffix(, 0)
  }},
  {"elements.js", (const unsigned char[]){
#embed "../Serve/Board/Page/elements.js" suffix(, 0)
  }},
  {"ending.js", (const unsigned char[]){
#embed "../Serve/Board/Page/ending.js" suffix(, 0)
  }},
  {"facts.js", (const unsigned char[]){
#embed "../Serve/Board/Page/facts.js" suffix(, 0)
  }},
  {"forms.js", (const unsigned char[]){
#embed "../Serve/Board/Page/forms.js" suffix(, 0)
  }},
  {"gaps.js", (const unsigned char[]){
#embed "../Serve/Board/Page/gaps.js" suffix(, 0)
  }},
  {"history.js", (const unsigned char[]){
#embed "../Serve/Board/Page/history.js" suffix(, 0)
  }},
  {"layout.js", (const unsigned char[]){
#embed "../Serve/Board/Page/layout.js" suffix(, 0)
  }},
  {"lists.js", (const unsigned char[]){
#embed "../Serve/Board/Page/lists.js" suffix(, 0)
  }},
  {"other-calls.js", (const unsigned char[]){
#embed "../Serve/Board/Page/other-calls.js" suffix(, 0)
  }},
  {"other-list.js", (const unsigned char[]){
#embed "../Serve/Board/Page/other-list.js" suffix(, 0)
  }},
  {"own-changes.js", (const unsigned char[]){
#embed "../Serve/Board/Page/own-changes.js" suffix(, 0)
  }},
  {"panel.js", (const unsigned char[]){
#embed "../Serve/Board/Page/panel.js" suffix(, 0)
  }},
  {"paper-time.js", (const unsigned char[]){
#embed "../Serve/Board/Page/paper-time.js" suffix(, 0)
  }},
  {"paper.js", (const unsigned char[]){
#embed "../Serve/Board/Page/paper.js" suffix(, 0)
  }},
  {"patients.js", (const unsigned char[]){
#embed "../Serve/Board/Page/patients.js" suffix(, 0)
  }},
  {"pharmacy.js", (const unsigned char[]){
#embed "../Serve/Board/Page/pharmacy.js" suffix(, 0)
  }},
  {"report.js", (const unsigned char[]){
#embed "../Serve/Board/Page/report.js" suffix(, 0)
  }},
  {"row-texts.js", (const unsigned char[]){
#embed "../Serve/Board/Page/row-texts.js" suffix(, 0)
  }},
  {"servers.js", (const unsigned char[]){
#embed "../Serve/Board/Page/servers.js" suffix(, 0)
  }},
  {"sign-in.js", (const unsigned char[]){
#embed "../Serve/Board/Page/sign-in.js" suffix(, 0)
  }},
  {"signed-in.html", (const unsigned char[]){
#embed "../Serve/Board/Page/signed-in.html" suffix(, 0)
  }},
  {"signed-in.js", (const unsigned char[]){
#embed "../Serve/Board/Page/signed-in.js" suffix(, 0)
  }},
  {"stand-downs.js", (const unsigned char[]){
#embed "../Serve/Board/Page/stand-downs.js" suffix(, 0)
  }},
  {"state.js", (const unsigned char[]){
#embed "../Serve/Board/Page/state.js" suffix(, 0)
  }},
  {"taking.js", (const unsigned char[]){
#embed "../Serve/Board/Page/taking.js" suffix(, 0)
  }},
  {"times.js", (const unsigned char[]){
#embed "../Serve/Board/Page/times.js" suffix(, 0)
  }},
};

const char *quartet_board_file(const char *name) {
  for (size_t index = 0; index < sizeof files / sizeof files[0]; index++) {
    if (strcmp(files[index].name, name) == 0) return (const char *)files[index].text;
  }
  return NULL;
}
