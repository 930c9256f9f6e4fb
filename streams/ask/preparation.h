#pragma once
// Nobody declares the fields of a question. So if its SELECT does not fit those that the period has shown, this looks
// for fields that it does fit.
#include "streams/ask/answer.h"

namespace edgelog::streams {

// As Answer::prepare(), but it may add fields to `period`, which is that of the answer, or change their types.
Status prepare_answer(Answer& answer, Period& period, ops::Cluster& cluster);

}  // namespace edgelog::streams
